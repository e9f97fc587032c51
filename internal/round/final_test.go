package round_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/round"
	"github.com/redlatch/redlatch/internal/tasks"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// An unanswered acquire is a reason to repeat a release. But the repetition could reach a promoted replica, so only a
// lock with the restart guard repeats a release that the node has confirmed.
func TestConfirmedReleaseIsRepeatedOnlyWithTheGuard(t *testing.T) {
	for _, guard := range []time.Duration{0, time.Minute} {
		for name, run := range locktest.Drivers {
			run(t, 1, func(w *locktest.World) {
				time.Sleep(guard)
				first := w.Lock()
				g := w.StartLock(w.NewMutex(redlatch.WithRestartGuard(guard)))
				time.Sleep(time.Second)
				w.Faulty[0].Break(1)
				time.Sleep(time.Second)
				w.Must(first.Unlock(w.Context()))
				<-g.Done
				w.Sent(0)
				w.Must(g.Unlock(w.Context()))
				time.Sleep(time.Minute)
				if sent := w.Sent(0); slices.Equal(sent, []pool.Op{pool.Release}) != (guard == 0) {
					w.Errorf("%s driver, guard %v: sent %v", name, guard, sent)
				}
			})
		}
	}
}

// All tries of the call have one value. The first try leaves pending releases on node 0, which has not answered it.
func TestFinalReleaseReplacesThoseOfAnEarlierTry(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		w.Must(w.Lock().Unlock(w.Context()))
		time.Sleep(time.Second)
		w.Faulty[0].Break(2) // the acquire, and its release
		m := w.Lock(locktest.WithOneValue(), locktest.WithRetryDelay(20*time.Millisecond))
		w.Sent(0)
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Minute)
		if got := w.Sent(0); !slices.Equal(got, []pool.Op{pool.Release}) {
			w.Errorf("node 0 received %v, want one release", got)
		}
	})
}

type holder struct{}

func (holder) Holds() bool                                  { return true }
func (holder) Valid() bool                                  { return true }
func (holder) Observe(context.Context, int, pool.Op, error) {}

// An earlier try with the same value has left a pending release on node 2. It becomes due while the final release waits for an extension.
func TestFinalReleaseInABusyLaneReplacesAPendingOne(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		ns := &round.Nodes{Rule: quorum.Majority(quorum.First(3)), Background: new(tasks.Group)}
		for _, faulty := range w.Faulty {
			ns.All = append(ns.All, node.New(node.Describe(faulty), new(node.Server), ns.Background))
		}
		c := &round.Claim{Owner: holder{}, Value: "value", Lanes: ns.NewLanes()}
		q := round.Request{Request: pool.Request{Name: locktest.Name, Value: c.Value, Expiry: time.Minute, Timeout: time.Second}}
		q.Op = pool.Acquire
		ns.Ask(w.Context(), c, q)
		w.Sent(2)
		w.Faulty[2].Delay(0, 100*time.Millisecond)
		q.Op = pool.Extend
		ns.Ask(w.Context(), c, q)
		q.Op = pool.Release
		ns.All[2].Release(w.Context(), node.Pending{Request: q.Request}, node.Once, 50*time.Millisecond)
		q.Final = true
		ns.Ask(w.Context(), c, q)
		time.Sleep(time.Minute)
		if got, want := w.Sent(2), []pool.Op{pool.Extend, pool.Release}; !slices.Equal(got, want) {
			w.Errorf("node 2 received %v, want %v", got, want)
		}
	})
}
