//go:build unix

package hold

import (
	"context"
	"errors"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/protocol"
)

const (
	working  = "web-1/42/ABCDEFGHIJKLMNOPQRSTUVQ="
	retained = working + "/retained"
)

// store replaces the key of the lock.
func (s *fakeServer) store(value string, ttl time.Duration) {
	s.node.Clear()
	s.node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: "report-2456s", Value: value, Expiry: ttl})
}

// renew keeps a key alive with the default expiry, until its value changes.
func (s *fakeServer) renew(value string) {
	a, _ := s.node.Ask(context.Background(), protocol.Request{Op: protocol.Extend, Name: "report-2456s", Value: value, Expiry: 30 * time.Second})
	if a.State == protocol.Yes {
		time.AfterFunc(10*time.Second, func() { s.renew(value) })
	}
}

// The other host stops renewing its lock, which expires after 20 s. The watchdog does not exist, so ErrNotRun means that the
// command would start.
func TestStandby(t *testing.T) {
	const outage = "connection refused; retrying"
	down := func(s *fakeServer) { s.Refuse(errDown) }
	up := func(s *fakeServer) { s.Refuse(nil) }
	set := func(value string) func(*fakeServer) { return func(s *fakeServer) { s.store(value, time.Hour) } }
	work := func(s *fakeServer) { s.store(working, time.Second); s.renew(working) }
	fail := func(s *fakeServer) { s.node.Clear() }
	die := func(s *fakeServer) { s.store(working, 20*time.Second) }
	type steps map[int]func(*fakeServer) // by the second
	for name, test := range map[string]struct {
		wait     time.Duration
		steps    steps
		want     error
		earliest time.Duration
		lines    []string
	}{
		"success elsewhere":       {-1, steps{10: set(retained)}, ErrDone, 10 * time.Second, nil},
		"takeover":                {-1, nil, ErrNotRun, 50 * time.Second, nil},
		"end of the wait":         {10 * time.Second, nil, redlatch.ErrTaken, 10 * time.Second, nil},
		"signal":                  {-1, steps{10: work}, context.DeadlineExceeded, 5 * time.Minute, nil},
		"long outage":             {-1, steps{10: down, 200: up}, ErrNotRun, 230 * time.Second, []string{outage}},
		"outage until the end":    {3 * time.Minute, steps{10: down}, ErrNoQuorum, 3 * time.Minute, []string{outage + " for 2m"}},
		"loss, then a takeover":   {-1, steps{30: work, 90: fail}, ErrNotRun, 2 * time.Minute, nil},
		"second death":            {-1, steps{30: die}, dropin.ErrAbandoned, 50 * time.Second, nil},
		"mark of another program": {-1, steps{10: set(working)}, dropin.ErrLongKey, 10 * time.Second, nil},
		"loss, then a success":    {-1, steps{30: set(retained)}, ErrDone, 30 * time.Second, nil},
		"loss, then a holder":     {3 * time.Minute, steps{30: work}, redlatch.ErrTaken, 3 * time.Minute, nil},
		"loss, then an outage":    {3 * time.Minute, steps{30: down}, ErrNoQuorum, 3 * time.Minute, []string{outage}},
		"loss after the wait":     {25 * time.Second, steps{30: work}, ErrNotStarted, 30 * time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var took atomic.Int64 // until the last event
			lines, err := waitOn(t, "a:1", func(c *Config, all []*fakeServer) {
				start := time.Now()
				c.Once, c.Wait, c.Watchdog = time.Hour, test.wait, exec.Command("/no/watchdog")
				c.Options = []redlatch.Option{redlatch.WithRestartGuard(0), redlatch.WithHooks(func(context.Context, redlatch.Event) {
					took.Store(int64(time.Since(start)))
				})}
				all[0].store(working, 20*time.Second)
				for second, step := range test.steps {
					time.AfterFunc(time.Duration(second)*time.Second, func() { step(all[0]) })
				}
			})
			wantLines(t, lines, test.lines...)
			last := time.Duration(took.Load())
			if !errors.Is(err, test.want) || errors.Is(err, ErrNotStarted) != (test.want == ErrNotStarted) || last < test.earliest {
				t.Errorf("got %v after %v, want %v after at least %v", err, last, test.want, test.earliest)
			}
		})
	}
}
