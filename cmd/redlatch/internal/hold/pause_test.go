//go:build unix

package hold

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
)

// timed makes Run return ErrNotRun at the moment when the command would start, and records that moment in started.
func timed(c *Config, started *time.Duration) {
	begin := time.Now()
	c.Watchdog = exec.Command("/no/watchdog")
	c.Options = append(c.Options, redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Released {
			*started = time.Since(begin)
		}
	}))
}

// restartWhileHeld gives the lock to another client, and restarts all servers ten seconds later.
func restartWhileHeld(c *Config, all []*fakeServer) {
	for _, s := range all {
		s.node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: c.Name, Value: "other", Expiry: time.Hour})
		time.AfterFunc(10*time.Second, s.node.Clear)
	}
}

func TestReportsRestartOnce(t *testing.T) {
	for list, want := range map[string]string{"a:1": "a:1 has restarted", "a:1,b:1,c:1": "a:1, b:1, c:1 have restarted"} {
		var started time.Duration
		lines, err := waitOn(t, list, func(c *Config, all []*fakeServer) {
			timed(c, &started)
			restartWhileHeld(c, all)
		})
		wantLines(t, lines, "redlatch: waiting for report-2456s: "+want+" and may have lost locks, so new locks pause for another ")
		if !errors.Is(err, ErrNotRun) || started < 40*time.Second || started > 42*time.Second {
			t.Errorf("%s: got %v after %v, want a start one expiry after the restart", list, err, started)
		}
	}
}

// The limit for an outage does not end the pause that follows it.
func TestWaitsForPauseAfterOutage(t *testing.T) {
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		timed(c, new(time.Duration))
		restartWhileHeld(c, all)
		time.AfterFunc(2*time.Second, func() { all[0].Refuse(errDown) })
		time.AfterFunc(11*time.Second, func() { all[0].Refuse(nil) })
	})
	wantLines(t, lines, "connection refused; retrying for 30s", "a:1 has restarted")
	if !errors.Is(err, ErrNotRun) {
		t.Errorf("got %v, want a start", err)
	}
}

func TestWaitEndsDuringPause(t *testing.T) {
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		c.Wait = 15 * time.Second
		restartWhileHeld(c, all)
	})
	wantLines(t, lines, ", which outlasts --wait 15s")
	const want = "a:1: the server has restarted and may have lost locks, so new locks pause for another 25s"
	if !errors.Is(err, redlatch.ErrNoQuorum) || errors.Is(err, redlatch.ErrTaken) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want ErrNoQuorum with %q", err, want)
	}
}

// A replacedNode passes its requests to another node from a given time on. That node has been its replica.
type replacedNode struct {
	old, new *memory.Node
	at       time.Time
}

func (r replacedNode) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if time.Now().Before(r.at) {
		return r.old.Ask(ctx, req)
	}
	a, err := r.new.Ask(ctx, req)
	if a.Origin != nil {
		a.Origin.Fed = true
	}
	return a, err
}

func TestReportsFailover(t *testing.T) {
	var started time.Duration
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		timed(c, &started)
		restartWhileHeld(c, all)
		all[0].Faulty = protocoltest.Wrap(replacedNode{all[0].node, memory.New(), time.Now().Add(5 * time.Second)})
	})
	wantLines(t, lines, "a:1 has replaced another master and may have lost locks, so this run pauses for another ")
	if !errors.Is(err, ErrNotRun) || started < 36*time.Second {
		t.Errorf("got %v after %v, want a start an expiry and a second after the failover", err, started)
	}
}

func TestNoPauseIfTurnedOff(t *testing.T) {
	var started time.Duration
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		c.Options = []redlatch.Option{redlatch.WithRestartGuard(0)}
		timed(c, &started)
		restartWhileHeld(c, all)
	})
	wantLines(t, lines)
	if !errors.Is(err, ErrNotRun) || started > 12*time.Second {
		t.Errorf("got %v after %v, want a start soon after the restart", err, started)
	}
}

func TestNewServerDelaysCommandSilently(t *testing.T) {
	terminal, err := os.Create(filepath.Join(t.TempDir(), "terminal"))
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	for _, wait := range []time.Duration{0, 100 * time.Millisecond, 3 * time.Second} {
		var started time.Duration
		lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
			timed(c, &started)
			c.Wait, c.Terminal = wait, terminal
			all[0].node.Clear()
		})
		wantLines(t, lines)
		shown, _ := os.ReadFile(terminal.Name())
		if !errors.Is(err, ErrNotRun) || started != time.Second || len(shown) > 0 {
			t.Errorf("wait %v: got %v after %v and the status line %q, want a silent start after 1s", wait, err, started, shown)
		}
	}
}

func TestShortPauseIsNotReported(t *testing.T) {
	var started time.Duration
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		timed(c, &started)
		all[0].node.Clear()
	})
	wantLines(t, lines)
	if !errors.Is(err, ErrNotRun) || started < 2*time.Second || started > 2200*time.Millisecond {
		t.Errorf("got %v after %v, want a start after 2s, without a further delay", err, started)
	}
}

func TestLossDuringDelayOnNewServer(t *testing.T) {
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		c.Wait = 0
		all[0].node.Clear()
		time.AfterFunc(100*time.Millisecond, all[0].node.Clear)
	})
	wantLines(t, lines)
	if !errors.Is(err, ErrNotStarted) || !errors.Is(err, redlatch.ErrLost) {
		t.Errorf("got %v, want ErrNotStarted and ErrLost", err)
	}
}

// A signal cancels the context of Run. In waitOn, that happens after five minutes.
func TestSignalDuringDelayOnNewServer(t *testing.T) {
	var released time.Duration
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		timed(c, &released)
		c.Wait = 0
		c.Options = append(c.Options, redlatch.WithMinHold(time.Hour), func(private.Mutex) {
			time.Sleep(5*time.Minute - 500*time.Millisecond)
			all[0].node.Clear()
		})
	})
	wantLines(t, lines)
	if err != context.DeadlineExceeded || released != 5*time.Minute {
		t.Errorf("got %v and a release after %v, want the cause of the context and a release at once", err, released)
	}
}
