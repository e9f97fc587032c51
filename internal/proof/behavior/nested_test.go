package behavior_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// These tests play a client that holds a lock of the drop-in, and meets a pause when it asks for a second one.

const longestRetryDelay = 250 * time.Millisecond

// manyTries has the time for the whole pause after a failover.
var manyTries = locktest.WithTries(1000)

var dropInKinds = map[string][]redlatch.Option{
	"drop-in":         lockKinds["drop-in"],
	"generated value": lockKinds["generated value"],
	"many tries":      {manyTries},
	"long delays":     {locktest.WithRetryDelay(3 * time.Second)},
}

// lockOuter acquires a lock of the drop-in that has another name than the one of the World.
func lockOuter(w *locktest.World, locker *redlatch.Locker, options ...redlatch.Option) *redlatch.Mutex {
	outer := locker.With(options...).NewMutex("outer", locktest.DropIn)
	w.Must(outer.Lock(w.Context()))
	return outer
}

// wantValid checks that the outer lock has time left for the work.
func wantValid(w *locktest.World, outer *redlatch.Mutex) {
	w.Helper()
	if left := time.Until(outer.Until()); left < time.Second {
		w.Errorf("the outer lock has %v left, want at least a second", left)
	}
}

func TestNestedCallMakesOnlyTheShortPauseAfterAFailover(t *testing.T) {
	for _, options := range dropInKinds {
		for _, extensions := range []int{0, 3} {
			runReplicated(t, "", func(w *locktest.World, failOver func()) {
				var outer *redlatch.Mutex
				var parent sync.WaitGroup
				parent.Go(func() { outer = lockOuter(w, w.Locker) })
				parent.Wait()
				for range extensions {
					time.Sleep(5 * time.Second)
					w.Must(outer.Extend(w.Context()))
					w.Must(w.Lock().Unlock(w.Context())) // an idle client would make the short pause in any case
				}
				failOver()
				wantPause(w, locktest.ShortPause, func() { w.Must(w.Lock(options...).Unlock(w.Context())) })
				w.Must(outer.Unlock(w.Context()))
			})
		}
	}
}

func TestShortPauseDoesNotOutlastAnOuterLock(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		outer := lockOuter(w, w.Locker)
		time.Sleep(6 * time.Second)
		failOver()
		w.WantDuration(0, func() { w.Lock(locktest.DropIn) })
		w.Must(outer.Unlock(w.Context()))
	})
}

func TestNestedCallForATakenLockEndsWithItsTries(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		w.Take(0)
		outer := lockOuter(w, w.Locker)
		failOver()
		w.WantErr(w.NewMutex(locktest.DropIn).Lock(w.Context()), redlatch.ErrTaken)
		wantValid(w, outer)
	})
}

func TestNestedCallDoesNotWaitForAHungServerAfterAFailover(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		n, hung := &replicated{Node: w.Nodes[0]}, protocoltest.Wrap(w.Nodes[2])
		w.Locker = redlatch.New(n, w.Nodes[1], hung)
		time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
		hung.Hang()
		outer := lockOuter(w, w.Locker)
		n.promoted.Store(true)
		w.WantWithin(time.Second, func() { w.Must(w.Lock(locktest.DropIn).Unlock(w.Context())) })
		w.Must(outer.Unlock(w.Context()))
		hung.Resume()
		w.Must(w.Locker.Close(w.Context()))
	})
}

// restartUnderOuterLock acquires an outer lock through another Locker, and then restarts the given nodes.
func restartUnderOuterLock(w *locktest.World, nodes []*memory.Node) (outer *redlatch.Mutex) {
	time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
	outer = lockOuter(w, redlatch.New(w.Pools(w.All()...)...))
	w.LoseData(nodes)
	return outer
}

func TestNestedCallFailsBeforeTheOuterLockExpiresInARestart(t *testing.T) {
	for kind, options := range dropInKinds {
		for _, work := range []time.Duration{0, 5 * time.Second} {
			t.Run(kind+"/"+work.String(), func(t *testing.T) {
				locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
					outer := restartUnderOuterLock(w, w.Nodes)
					time.Sleep(work)
					start := time.Now()
					w.WantErr(w.NewMutex(options...).Lock(w.Context()), redlatch.ErrNoQuorum, pool.ErrQuarantined)
					if took, left := time.Since(start), time.Until(outer.Until()); took < time.Second || left < longestRetryDelay {
						w.Errorf("the call took %v, and the outer lock has %v left; want several tries, and time for the work", took, left)
					}
					w.WantNoKeys()
				})
			})
		}
	}
}

func TestManyNestedCallsFailInTime(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		outer := restartUnderOuterLock(w, w.Nodes)
		for _, g := range w.QueueGoroutines(w.Locker, 100, locktest.WithRetryDelay(3*time.Second)) {
			<-g.Done
			w.WantErr(g.Err, pool.ErrQuarantined)
		}
		if left := time.Until(outer.Until()); left < longestRetryDelay {
			w.Errorf("the outer lock has %v left, want time for the work", left)
		}
	})
}

func TestLoopOfLateNestedCallsIsNotBusy(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		restartUnderOuterLock(w, w.Nodes)
		time.Sleep(7500 * time.Millisecond)
		m := w.NewMutex(locktest.WithRetryDelay(3 * time.Second))
		w.WantDuration(50*time.Millisecond, func() { w.WantErr(m.Lock(w.Context()), pool.ErrQuarantined) })
	})
}

func TestNestedCallFailsInTimeBesideAHungAndARestartedServer(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		outer := restartUnderOuterLock(w, w.Nodes[:1])
		w.Faulty[2].Hang()
		inTime := time.Until(outer.Until()) - locktest.NodeTimeout
		w.WantWithin(inTime, func() { w.WantErr(w.NewMutex(locktest.DropIn).Lock(w.Context()), redlatch.ErrNoQuorum) })
		w.Faulty[2].Resume()
	})
}

func TestNestedCallWaitsForASlowServerBesideARestartedOne(t *testing.T) {
	for _, heldFor := range []time.Duration{0, 2 * time.Second} {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.Take(1, 2)
			time.AfterFunc(heldFor, func() { w.Evict(1, 2) })
			restartUnderOuterLock(w, w.Nodes[:1])
			w.Faulty[2].Hang()
			time.AfterFunc(1300*time.Millisecond, w.Faulty[2].Resume)
			w.Must(w.Lock(locktest.DropIn).Unlock(w.Context()))
		})
	}
}

func TestNestedCallOutwaitsABriefOutageBesideARestartedServer(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		restartUnderOuterLock(w, w.Nodes[:1])
		w.Faulty[2].Refuse(errors.New("connection refused"))
		time.AfterFunc(time.Second, func() { w.Faulty[2].Refuse(nil) })
		w.Must(w.Lock(locktest.DropIn).Unlock(w.Context()))
	})
}

func TestCallsKeepTheirTriesOnceTheOuterLockIsReleased(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		outer := restartUnderOuterLock(w, w.Nodes)
		var calls sync.WaitGroup
		for range 7 {
			calls.Go(func() {
				m := w.Lock(locktest.DropIn)
				time.Sleep(100 * time.Millisecond)
				w.Must(m.Unlock(w.Context()))
			})
		}
		time.Sleep(300 * time.Millisecond)
		w.WantErr(outer.Unlock(w.Context()), redlatch.ErrLost)
		calls.Wait()
	})
}

func TestOtherLocksDoNotShortenThePause(t *testing.T) {
	others := map[string]func(w *locktest.World){
		"released": func(w *locktest.World) { w.Must(lockOuter(w, w.Locker).Unlock(w.Context())) },
		"released by another goroutine": func(w *locktest.World) {
			outer := lockOuter(w, w.Locker)
			var other sync.WaitGroup
			other.Go(func() { w.Must(outer.Unlock(w.Context())) })
			other.Wait()
		},
		"expired": func(w *locktest.World) {
			lockOuter(w, w.Locker)
			time.Sleep(locktest.Expiry)
		},
		"native": func(w *locktest.World) { w.Must(w.Locker.NewMutex("outer").Lock(w.Context())) },
		"expiry too long to track": func(w *locktest.World) {
			lockOuter(w, w.Locker, redlatch.WithExpiry(time.Hour), redlatch.WithDriftFactor(0))
			time.Sleep(time.Hour - time.Second)
			w.Must(w.Lock().Unlock(w.Context())) // an idle client would not pause in any case
		},
		"same name": func(w *locktest.World) {
			w.Lock(locktest.DropIn)
			w.Evict(0)
			time.Sleep(2 * locktest.Beat) // the holder would take a later loss for that of the failover
		},
	}
	for name, lockOther := range others {
		t.Run(name, func(t *testing.T) {
			runReplicated(t, "", func(w *locktest.World, failOver func()) {
				lockOther(w)
				failOver()
				wantPause(w, failoverPause, func() { w.Lock(manyTries) })
			})
		})
	}
}
