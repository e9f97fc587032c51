//go:build unix

package hold

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A server withRecord reports a fixed record, because a server in memory has no records.
type withRecord struct {
	*protocoltest.Faulty
	servers.Records
	record protocol.Record
}

func (r withRecord) Record(context.Context, time.Duration, string) (protocol.Record, error) {
	return r.record, nil
}

// A fakeServer is a server in memory whose faults and record a test can set.
type fakeServer struct {
	withRecord
	node *memory.Node
}

// waitOn returns the lines that Run prints while it waits for five minutes of virtual time. The function prepare must
// keep the command from starting.
func waitOn(t *testing.T, list string, prepare func(c *Config, all []*fakeServer)) (lines []string, err error) {
	s, err := servers.New(list, servers.Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var out strings.Builder
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(2 * time.Hour) // lets the probes and the pending releases end
		var all []*fakeServer
		for i := range s.Servers {
			node := memory.New()
			all = append(all, &fakeServer{withRecord{Faulty: protocoltest.Wrap(node)}, node})
			s.Servers[i].Pool = all[i]
		}
		c := Config{Servers: s, Name: "report-2456s", Command: []string{os.Args[0]}, Wait: -1, Expiry: 30 * time.Second, Err: &out}
		prepare(&c, all)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		_, err = Run(ctx, c)
	})
	return strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' }), err
}

func wantLines(t *testing.T, got []string, parts ...string) {
	t.Helper()
	if len(got) != len(parts) {
		t.Fatalf("got %q, want lines with %q", got, parts)
	}
	for i, part := range parts {
		if !strings.Contains(got[i], part) {
			t.Errorf("got %q, want %q", got[i], part)
		}
	}
}

var (
	guard   = []redlatch.Option{redlatch.WithRestartGuard(time.Hour)}
	errDown = protocol.NotSent(errors.New("connection refused"))
)

func TestReportsGuardOnce(t *testing.T) {
	for permits, subject := range map[int]string{1: "report-2456s", 3: "one of 3 permits of report-2456s"} {
		lines, _ := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
			c.Options, c.Permits = guard, permits
			all[0].node.Clear()
		})
		wantLines(t, lines, "redlatch: waiting for "+subject+": the restart guard of a:1 allows no new lock for another 1h")
	}
}

// The wait ends when the second of three servers is ready.
func TestReportsGuardOfQuorum(t *testing.T) {
	lines, err := waitOn(t, "a:1,b:1,c:1", func(c *Config, all []*fakeServer) {
		c.Options, c.Wait = guard, time.Minute
		for _, s := range all {
			s.node.Clear()
			time.Sleep(10 * time.Minute)
		}
	})
	wantLines(t, lines, "the restart guard of a:1, b:1, c:1 allows no new lock for another 40m, which outlasts --wait 1m")
	if !errors.Is(err, redlatch.ErrNoQuorum) {
		t.Errorf("got %v, want ErrNoQuorum", err)
	}
}

// A server that is back counts as reachable, although it has granted nothing yet.
func TestWaitsForGuardAfterOutage(t *testing.T) {
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		c.Options = guard
		all[0].node.Clear()
		all[0].Refuse(errDown)
		time.AfterFunc(5*time.Second, func() { all[0].Refuse(nil) })
	})
	wantLines(t, lines, "connection refused; retrying for 30s", "the restart guard of a:1")
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a wait until the end", err)
	}
}

func TestGivesUpAfterOutageDuringGuard(t *testing.T) {
	lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
		c.Options = guard
		all[0].node.Clear()
		time.AfterFunc(5*time.Second, func() { all[0].Refuse(errDown) })
	})
	wantLines(t, lines, "the restart guard of a:1", "connection refused; retrying for 30s")
	if !errors.Is(err, ErrNoQuorum) {
		t.Errorf("got %v, want ErrNoQuorum", err)
	}
}

func TestReportsUnusualHolders(t *testing.T) {
	value := owner.NewSource("web-1/42").Next()
	held := func(value string, ttl time.Duration) protocol.Record {
		return protocol.Record{Held: true, Owner: value, TTL: ttl}
	}
	working, endless := held("x"+value, time.Hour), held("script", protocol.NoExpiry)
	for name, test := range map[string]struct {
		records [2]protocol.Record // of the first server, and of the other two
		want    []string
	}{
		"holder":           {[2]protocol.Record{working, working}, nil},
		"endless minority": {[2]protocol.Record{endless, working}, nil},
		"endless majority": {[2]protocol.Record{working, endless}, []string{"waiting for report-2456s: its key never expires"}},
		"briefly retained": {[2]protocol.Record{1: held(value+"/retained", time.Second)}, nil},
		"retained":         {[2]protocol.Record{1: held(value+"/retained", time.Hour)}, []string{"retained after the work of web-1"}},
		"without the sign": {[2]protocol.Record{1: held(retained, time.Hour)}, []string{"retained after the work of another client"}},
		"nested":           {[2]protocol.Record{1: held(value, time.Minute)}, []string{"not reentrant"}},
	} {
		t.Run(name, func(t *testing.T) {
			lines, _ := waitOn(t, "a:1,b:1,c:1", func(c *Config, all []*fakeServer) {
				c.Environment, c.Wait = []string{"REDLATCH_VALUE=" + value}, 20*time.Second
				for i, s := range all {
					s.record = test.records[min(i, 1)]
					if _, err := s.node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: c.Name, Value: value, Expiry: time.Hour}); err != nil {
						t.Error(err)
					}
				}
			})
			wantLines(t, lines, test.want...)
		})
	}
}

func TestFailedServerIsNamedIfOneKeyBlocksTheLock(t *testing.T) {
	const holder = "another client holds the lock: a:6379: another client holds the lock"
	tests := map[string]struct {
		keys int
		fail func(*fakeServer)
		want []string
	}{
		"dead":         {1, func(s *fakeServer) { s.Refuse(errDown) }, []string{holder + "; c:6379: connection refused"}},
		"hung":         {1, func(s *fakeServer) { s.Hang() }, []string{holder + "; c:6379: no answer"}},
		"guard":        {1, func(s *fakeServer) { s.Refuse(pool.ErrQuarantined) }, []string{holder + "; c:6379: "}},
		"whole holder": {2, func(s *fakeServer) { s.Refuse(errDown) }, nil},
	}
	for name, test := range tests {
		for _, wait := range []time.Duration{0, 2 * time.Second} {
			t.Run(name+"/"+wait.String(), func(t *testing.T) {
				lines, err := waitOn(t, "a:6379,b:6379,c:6379", func(c *Config, all []*fakeServer) {
					c.Wait = wait
					for _, s := range all[:test.keys] {
						s.node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: c.Name, Value: "another", Expiry: time.Minute})
					}
					test.fail(all[2])
				})
				if !errors.Is(err, redlatch.ErrTaken) {
					t.Errorf("got %v, want ErrTaken", err)
				}
				wantLines(t, lines, test.want...)
			})
		}
	}
}

// A fullServer answers as the scripts do on a server whose memory is full.
type fullServer struct{ *fakeServer }

func (s fullServer) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Op != protocol.Acquire {
		return s.fakeServer.Ask(ctx, req)
	}
	if e, _ := s.node.Read(ctx, req); req.Wait && e.Held {
		return protocol.Answer{State: protocol.Other, TTL: e.TTL, Owner: e.Value, Unwritable: true}, nil
	}
	return protocol.Answer{}, &pool.ServerError{Message: "OOM command not allowed"}
}

// A full server can recover before the holder has finished, so it ends the wait only for a free lock.
func TestWaitsOnFullServerWhileTheLockIsTaken(t *testing.T) {
	for _, test := range []struct {
		heldFor time.Duration
		permits int
		want    error
	}{
		{time.Hour, 1, context.DeadlineExceeded},
		{time.Minute, 1, ErrNoQuorum},
		{time.Hour, 2, ErrNoQuorum},
	} {
		_, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
			all[0].node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: c.Name, Value: "another", Expiry: test.heldFor})
			c.Permits = test.permits
			c.Servers.Servers[0].Pool = fullServer{all[0]}
		})
		if !errors.Is(err, test.want) {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}
