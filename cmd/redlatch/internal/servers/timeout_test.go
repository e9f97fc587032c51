package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/quorum"
)

// simulated returns a configuration of n simulated servers.
func simulated(n int, nodeTimeout time.Duration) (*Configuration, []*protocoltest.Faulty) {
	c := &Configuration{from: quorum.First(n), nodeTimeout: nodeTimeout}
	var pools []*protocoltest.Faulty
	for range n {
		p := protocoltest.Wrap(memory.New())
		pools, c.Servers = append(pools, p), append(c.Servers, &Server{Pool: p})
	}
	return c, pools
}

func TestAsk(t *testing.T) {
	const ms, hung, refuses = time.Millisecond, time.Hour, -1
	for _, test := range []struct {
		name        string
		nodeTimeout time.Duration
		delays      []time.Duration
		took        time.Duration
		replies     string
	}{
		{"healthy", 0, []time.Duration{ms, ms, 5 * ms}, 5 * ms, "ok, ok, ok"},
		{"slow server", 0, []time.Duration{2900 * ms}, 2900 * ms, "ok"},
		{"hung server", 0, []time.Duration{hung}, 3000 * ms, "3s"},
		{"refused connection", 0, []time.Duration{refuses}, 0, "refused"},
		{"hung minority", 0, []time.Duration{ms, hung, ms}, 2000 * ms, "ok, 2s, ok"},
		{"slow server is needed", 0, []time.Duration{ms, refuses, 2900 * ms}, 2900 * ms, "ok, refused, ok"},
		{"all servers are slow", 0, []time.Duration{2100 * ms, 2200 * ms, 2300 * ms}, 2300 * ms, "ok, ok, ok"},
		{"slow quorum, hung minority", 0, []time.Duration{2900 * ms, 2900 * ms, hung}, 3000 * ms, "ok, ok, 3s"},
		{"no quorum is left", 0, []time.Duration{refuses, refuses, hung}, 2000 * ms, "refused, refused, 2s"},
		{"short node timeout", 100 * ms, []time.Duration{ms, 200 * ms, hung}, 100 * ms, "ok, 100ms, 100ms"},
		{"long node timeout", 9000 * ms, []time.Duration{ms, ms, 8000 * ms}, 8000 * ms, "ok, ok, ok"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := simulated(len(test.delays), test.nodeTimeout)
			request := func(ctx context.Context, s *Server, _ time.Duration) (string, error) {
				delay := test.delays[slices.Index(c.Servers, s)]
				if delay == refuses {
					return "", errors.New("refused")
				}
				select {
				case <-time.After(delay):
					return "ok", nil
				case <-ctx.Done():
					return "", ctx.Err()
				}
			}
			start := time.Now()
			var texts []string
			for _, r := range Ask(t.Context(), c, request, func(replies []Reply[string]) bool {
				return Agree(c, replies, func(string) bool { return true })
			}) {
				if r.Err != nil {
					r.Value = strings.TrimPrefix(r.Err.Error(), fmt.Sprint(pool.ErrNoAnswer, " within "))
				}
				texts = append(texts, r.Value)
			}
			if got, took := strings.Join(texts, ", "), time.Since(start); got != test.replies || took != test.took {
				t.Errorf("%s: got %q after %v, want %q after %v", test.name, got, took, test.replies, test.took)
			}
		})
	}
}

func TestAskIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, pools := simulated(1, 0)
		pools[0].Hang()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if start := time.Now(); c.responds(ctx, "lock") || time.Since(start) != time.Second {
			t.Errorf("returned after %v, want false after 1s", time.Since(start))
		}
	})
}

func TestLockerHasNodeTimeout(t *testing.T) {
	for timeout, want := range map[time.Duration]bool{0: true, time.Second: false, time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			c, pools := simulated(1, timeout)
			pools[0].Delay(2*time.Second, 0)
			defer time.Sleep(time.Hour) // lets the probes and the pending releases end
			m := c.Locker().NewMutex("lock")
			defer m.Unlock(t.Context())
			if err := m.TryLock(t.Context()); (err == nil) != want || errors.Is(err, redlatch.ErrConfig) {
				t.Errorf("node timeout %v: got %v, want success %v", timeout, err, want)
			}
		})
	}
}

// After an interrupt, the release waits for a quorum that has stalled, but not for a minority.
func TestCloseInterrupted(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name           string
		servers        int
		stall          time.Duration
		least, longest time.Duration
	}{
		{"stall", 1, 2000 * ms, 2000 * ms, 3000 * ms},
		{"hung server", 1, time.Minute, 3000 * ms, 3000 * ms},
		{"hung minority", 3, time.Minute, 1000 * ms, 1100 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, pools := simulated(test.servers, 0)
			for _, p := range pools {
				p.Delay(0, 20*ms)
			}
			pools[0].Hang()
			l := c.Locker()
			ctx, cancel := context.WithTimeout(t.Context(), 10*ms)
			defer cancel()
			if err := l.NewMutex("lock", redlatch.WithExpiry(30*time.Second)).Lock(ctx); err == nil {
				t.Fatalf("%s: the lock was acquired", test.name)
			}
			time.AfterFunc(test.stall, pools[0].Resume)
			start := time.Now()
			c.CloseInterrupted(l, "lock", time.Second)
			if took := time.Since(start); took < test.least || took > test.longest {
				t.Errorf("%s: took %v, want %v to %v", test.name, took, test.least, test.longest)
			}
			time.Sleep(time.Hour) // lets the pending releases end
		})
	}
}
