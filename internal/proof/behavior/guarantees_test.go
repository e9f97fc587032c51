package behavior_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// These tests check conditions and limits that docs/reference.md, docs/limits.md, integration/lab/limits.md and the
// package documentation state.

// The holder has won the nodes 0 and 1. Only the top-up gives it node 2 as well.
func TestBareMajorityNeedsItsServersUntilTheTopUp(t *testing.T) {
	for name, test := range map[string]struct {
		failsAfter, outage time.Duration
		lost               bool
	}{
		"failure before the top-up": {99 * time.Millisecond, 2 * locktest.Expiry, true},
		"failure after the top-up":  {101 * time.Millisecond, 2 * locktest.Expiry, false},
		"return in time":            {99 * time.Millisecond, locktest.Expiry / 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				w.Take(2)
				held := mustHold(w, w.Locker, locktest.Name)
				defer held.Release()
				synctest.Wait()
				w.Nodes[2].Clear()
				time.Sleep(test.failsAfter)
				w.Faulty[0].Refuse(locktest.ErrDown)
				time.Sleep(test.outage)
				w.Faulty[0].Refuse(nil)
				time.Sleep(locktest.Expiry)
				if test.lost {
					w.WantEnded(held.Context(), redlatch.ErrLost)
				} else {
					w.WantHeld(held.Context())
				}
			})
		})
	}
}

// A waiting client has the missing key during the first attempts to set it.
func TestTopUpIsRepeated(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Take(2)
		held := mustHold(w, w.Locker, locktest.Name)
		defer held.Release()
		time.Sleep(300 * time.Millisecond)
		w.Nodes[2].Clear()
		time.Sleep(300 * time.Millisecond)
		w.Faulty[0].Refuse(locktest.ErrDown)
		time.Sleep(2 * locktest.Expiry)
		w.WantHeld(held.Context())
	})
}

func TestExclusionAndCancellationNeedAMajorityOfTheKeys(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		held, minority := mustHold(w, w.Locker, locktest.Name), len(w.Nodes)/2
		w.LoseData(w.Nodes[:minority])
		w.WantHeld(held.Context())

		w.LoseData(w.Nodes[:minority+1])
		w.Must(w.NewProcess().NewMutex(locktest.Name).TryLock(w.Context()))
		w.Must(held.Context().Err()) // the first holder notices the second one only at its next renewal
		w.WantWithin(locktest.Expiry/3, func() { <-held.Context().Done() })
		w.WantErr(held.Release(), redlatch.ErrLost)
	})
}

func TestPollingClientDoesNotStarveBesideBusyClients(t *testing.T) {
	for name, listenErr := range map[string]error{"notified rivals": nil, "polling rivals": locktest.ErrDown} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				process := func(listenErr error) *locktest.Process {
					p := w.NewProcess()
					for _, link := range p.Links {
						link.Delay(time.Millisecond, time.Millisecond)
						link.FailListen(listenErr)
					}
					return p
				}
				work := func(context.Context) error { time.Sleep(20 * time.Millisecond); return nil }
				ctx, stop := context.WithCancel(w.Context())
				var rivals sync.WaitGroup
				defer rivals.Wait()
				defer stop()
				for range 3 {
					p := process(listenErr)
					rivals.Go(func() {
						for ctx.Err() == nil {
							p.Do(ctx, locktest.Name, work)
						}
					})
				}
				p := process(locktest.ErrDown)
				for range 5 {
					time.Sleep(200 * time.Millisecond)
					w.Must(p.Do(ctx, locktest.Name, work, redlatch.WithMaxWait(3*time.Second)))
				}
			})
		})
	}
}

// After a pause, no timer has cancelled the outer context yet. Only its method Err checks the clock.
func TestNestedWorkDoesNotBeginAfterTheOuterLockHasExpired(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		clocks := new(jumping)
		err := w.Locker.Do(w.Context(), "outer", func(ctx context.Context) error {
			clocks.ahead.Store(int64(locktest.Expiry))
			return w.Locker.Do(ctx, "inner", mustNotStart(w))
		}, locktest.OnMachine(clocks))
		w.WantErr(err, redlatch.ErrLost)
	})
}
