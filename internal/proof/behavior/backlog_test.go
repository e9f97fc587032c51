package behavior_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A narrowPool stands for a client with few connections. Each renewal occupies a connection for 100 ms.
type narrowPool struct {
	node        *memory.Node
	connections chan struct{}
	reported    int
}

func (p *narrowPool) Bounded() bool    { return true }
func (p *narrowPool) Connections() int { return p.reported }

// Traits reports no rivals, because only renewals use the connections of this pool.
func (p *narrowPool) Traits() traits.Traits {
	return traits.Traits{Checkouts: func() uint32 { return 0 }}
}

func (p *narrowPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Op != protocol.Extend {
		return p.node.Ask(ctx, req)
	}
	timeout := time.After(req.Timeout)
	select {
	case p.connections <- struct{}{}:
	case <-timeout:
		return protocol.Answer{}, protocol.NotSent(protocol.NoAnswer(req.Timeout))
	}
	time.AfterFunc(100*time.Millisecond, func() { <-p.connections })
	select {
	case <-time.After(100 * time.Millisecond):
		return p.node.Ask(ctx, req)
	case <-timeout:
		return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
	}
}

// Two connections renew 20 locks a second. Between the first renewal and the expiry, there are 5.25 s.
func TestManyLocksOnFewConnections(t *testing.T) {
	for _, test := range []struct {
		name            string
		locks, reported int
		apart           time.Duration
		kept            int
		advice          bool
	}{
		{"few", 40, 2, 0, 40, false},
		{"as many as fit", 100, 2, 0, 100, true},
		{"too many at once", 300, 2, 0, 100, true},
		{"too many, one by one", 300, 2, 30 * time.Millisecond, 150, true},
		{"unknown limit", 60, 0, 0, 40, true}, // renewals compete for the connections in a random order, so a few can fail
	} {
		t.Run(test.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var events locktest.Recorder
				locker := redlatch.New(&narrowPool{memory.New(), make(chan struct{}, 2), test.reported}).With(redlatch.WithHooks(events.Hook))
				var all []*redlatch.Held
				for i := range test.locks {
					held, err := locker.Hold(t.Context(), fmt.Sprint(i))
					if err != nil {
						t.Fatal(err)
					}
					all = append(all, held)
					time.Sleep(test.apart)
				}
				time.Sleep(30 * time.Second)
				advises := func(err error) bool { return strings.Contains(fmt.Sprint(err), "NewBatchingPool") }
				kept := 0
				for _, held := range all {
					if err := held.Release(); err == nil {
						kept++
					} else if test.reported > 0 && !advises(err) {
						t.Errorf("got %q, want the remedy", err)
					}
				}
				advice := slices.ContainsFunc(events.Take(), func(e redlatch.Event) bool { return e.Kind == redlatch.ExtendFailed && advises(e.Err) })
				if kept < test.kept || advice != test.advice {
					t.Errorf("kept %d locks, advice: %v; want at least %d, %v", kept, advice, test.kept, test.advice)
				}
				locker.Close(t.Context())
			})
		})
	}
}

// holdMany acquires n locks, and returns a function that releases them and checks that none was lost.
func holdMany(w *locktest.World, n int) (release func()) {
	var all []*redlatch.Held
	for i := range n {
		held, err := w.Locker.Hold(w.Context(), fmt.Sprint(i))
		w.Must(err)
		all = append(all, held)
	}
	return func() {
		for _, held := range all {
			w.Must(held.Release())
		}
	}
}

func TestSmallPoolOfAMinorityDoesNotLimitRenewals(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var pools []pool.Pool
		for i, n := range []int{100, 1, 100} {
			pools = append(pools, &narrowPool{w.Nodes[i], make(chan struct{}, n), n})
		}
		w.Locker = redlatch.New(pools...)
		defer holdMany(w, 100)()
		time.Sleep(10 * time.Second)
	})
}

func TestDeadConnectionsAreNotABacklog(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		defer holdMany(w, 20)()
		w.Faulty[0].LoseReplies(5 * 20)
		time.Sleep(10 * time.Second)
	})
}
