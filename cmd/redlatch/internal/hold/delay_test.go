//go:build unix

package hold

import (
	"context"
	"errors"
	"os/exec"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
)

const delayLine = "redlatch: acquired report-2456s: the command starts in 2m, after --start-delay"

// withDelay sets a start delay of two minutes. The watchdog does not exist, so Run returns ErrNotRun at the moment when
// the command would start.
func withDelay(c *Config) { c.StartDelay, c.Watchdog = 2*time.Minute, exec.Command("/no/watchdog") }

func TestLimitsDoNotCountStartDelay(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Second, -1} {
		var start, released time.Time
		lines, err := waitOn(t, "a:1", func(c *Config, _ []*fakeServer) {
			withDelay(c)
			start, c.Wait, c.MaxHold = time.Now(), wait, time.Second
			c.Options = []redlatch.Option{redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.Released {
					released = time.Now()
				}
			})}
		})
		wantLines(t, lines, delayLine)
		if took := released.Sub(start); !errors.Is(err, ErrNotRun) || took != 2*time.Minute {
			t.Errorf("wait %v: got %v after %v, want a start after 2m", wait, err, took)
		}
	}
}

// During the delay, redlatch no longer reports the obstacles of a waiting client.
func TestStartDelayEndsTheWait(t *testing.T) {
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		withDelay(c)
		all[0].record = protocol.Record{Held: true, TTL: protocol.NoExpiry}
		time.AfterFunc(9*time.Second, func() { all[0].Refuse(errDown) })
		time.AfterFunc(12*time.Second, func() { all[0].Refuse(nil) })
	})
	wantLines(t, lines, delayLine)
	if !errors.Is(err, ErrNotRun) {
		t.Errorf("got %v, want a start", err)
	}
}

func TestLossDuringStartDelay(t *testing.T) {
	for name, fault := range map[string]func(*fakeServer){
		"the key vanishes":  func(s *fakeServer) { s.node.Clear() },
		"the server is off": func(s *fakeServer) { s.Refuse(errDown) },
	} {
		lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
			withDelay(c)
			time.AfterFunc(time.Second, func() { fault(all[0]) })
		})
		wantLines(t, lines, delayLine)
		if !errors.Is(err, ErrNotStarted) || !errors.Is(err, redlatch.ErrLost) {
			t.Errorf("%s: got %v, want ErrNotStarted and ErrLost", name, err)
		}
	}
}
