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

// These tests play a goroutine that holds a lock of the drop-in, and meets a pause when it asks for a second one.

const longestRetryDelay = 250 * time.Millisecond

var dropInKinds = []string{"drop-in", "two tries", "generated value"}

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

func TestNestedCallGoesOnAfterAFailover(t *testing.T) {
	for _, kind := range dropInKinds {
		for _, extensions := range []int{0, 3} {
			runReplicated(t, "", func(w *locktest.World, failOver func()) {
				outer := lockOuter(w, w.Locker)
				for range extensions {
					time.Sleep(5 * time.Second)
					w.Must(outer.Extend(w.Context()))
					w.Must(w.Lock().Unlock(w.Context())) // an idle client would not pause in any case
				}
				failOver()
				w.WantDuration(0, func() { w.Must(w.Lock(lockKinds[kind]...).Unlock(w.Context())) })
				w.Must(outer.Unlock(w.Context()))
			})
		}
	}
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
func restartUnderOuterLock(w *locktest.World, nodes []*memory.Node) {
	time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
	lockOuter(w, redlatch.New(w.Pools(w.All()...)...))
	w.LoseData(nodes)
}

func TestNestedCallFailsAfterOneDelayInARestart(t *testing.T) {
	for _, kind := range dropInKinds {
		for _, work := range []time.Duration{0, 5 * time.Second} {
			t.Run(kind+"/"+work.String(), func(t *testing.T) {
				locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
					restartUnderOuterLock(w, w.Nodes)
					time.Sleep(work)
					start := time.Now()
					w.WantErr(w.NewMutex(lockKinds[kind]...).Lock(w.Context()), redlatch.ErrNoQuorum, pool.ErrQuarantined)
					if took := time.Since(start); took == 0 || took > longestRetryDelay {
						w.Errorf("the call took %v, want one retry delay", took)
					}
					w.WantNoKeys()
				})
			})
		}
	}
}

func TestNestedCallFailsInTimeBesideAHungAndARestartedServer(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		restartUnderOuterLock(w, w.Nodes[:1])
		w.Faulty[2].Hang()
		w.WantWithin(6*time.Second, func() { w.WantErr(w.NewMutex(locktest.DropIn).Lock(w.Context()), redlatch.ErrNoQuorum) })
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

func TestCallsBehindANestedOneKeepTheirTries(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		restartUnderOuterLock(w, w.Nodes)
		var others sync.WaitGroup
		for range 7 {
			others.Go(func() {
				time.Sleep(time.Millisecond)
				m := w.Lock(locktest.DropIn)
				time.Sleep(300 * time.Millisecond)
				w.Must(m.Unlock(w.Context()))
			})
		}
		w.WantErr(w.NewMutex(locktest.DropIn).Lock(w.Context()), redlatch.ErrNoQuorum)
		others.Wait()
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
		"extended by another goroutine": func(w *locktest.World) {
			outer := lockOuter(w, w.Locker)
			var other sync.WaitGroup
			other.Go(func() { w.Must(outer.Extend(w.Context())) })
			other.Wait()
		},
		"held by another goroutine": func(w *locktest.World) {
			var other sync.WaitGroup
			other.Go(func() { lockOuter(w, w.Locker) })
			other.Wait()
		},
		"expired": func(w *locktest.World) {
			lockOuter(w, w.Locker)
			time.Sleep(locktest.Expiry)
		},
		"long expiry": func(w *locktest.World) { lockOuter(w, w.Locker, redlatch.WithExpiry(20*time.Second)) },
		"expiry too long to track": func(w *locktest.World) {
			lockOuter(w, w.Locker, redlatch.WithExpiry(time.Hour), redlatch.WithDriftFactor(0))
			time.Sleep(time.Hour - time.Second)
			w.Must(w.Lock().Unlock(w.Context())) // an idle client would not pause in any case
		},
		"same name": func(w *locktest.World) {
			w.Lock(locktest.DropIn)
			w.Evict(0)
		},
	}
	for name, lockOther := range others {
		t.Run(name, func(t *testing.T) {
			runReplicated(t, "", func(w *locktest.World, failOver func()) {
				lockOther(w)
				failOver()
				wantPause(w, failoverPause, func() { w.Lock(locktest.DropIn) })
			})
		})
	}
}
