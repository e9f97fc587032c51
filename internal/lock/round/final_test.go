package round_test

import (
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// An unanswered acquire is a reason to repeat a release. But the repetition could reach a promoted replica, so only a
// lock with the restart guard repeats a release that the node has confirmed.
func TestConfirmedReleaseIsRepeatedOnlyWithTheGuard(t *testing.T) {
	for _, guard := range []time.Duration{0, time.Minute} {
		for name, run := range locktest.Drivers {
			run(t, 1, func(w *locktest.World) {
				time.Sleep(guard)
				first := w.Lock(locktest.NoPause) // no heartbeat meets the broken connection
				g := w.StartLock(w.NewMutex(redlatch.WithRestartGuard(guard)))
				time.Sleep(time.Second)
				w.Faulty[0].Break(1)
				time.Sleep(time.Second)
				w.Must(first.Unlock(w.Context()))
				<-g.Done
				w.TakeSent(0)
				w.Must(g.Unlock(w.Context()))
				time.Sleep(time.Minute)
				if sent := w.TakeSent(0); slices.Equal(sent, []protocol.Op{protocol.Release}) != (guard == 0) {
					w.Errorf("%s driver, guard %v: sent %v", name, guard, sent)
				}
			})
		}
	}
}

// All tries of the call have one value. Node 0 has answered neither the first try nor its release.
func TestNoReleaseOfAnEarlierTryFollowsTheFinalOne(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		w.Must(w.Lock().Unlock(w.Context()))
		time.Sleep(time.Second)
		w.Faulty[0].Break(2) // the acquire, and its release
		m := w.Lock(locktest.WithOneValue(), locktest.WithRetryDelay(20*time.Millisecond))
		w.TakeSent(0)
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Minute)
		if got := w.TakeSent(0); !slices.Equal(got, []protocol.Op{protocol.Release}) {
			w.Errorf("node 0 received %v, want one release", got)
		}
	})
}
