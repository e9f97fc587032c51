package behavior_test

import (
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// These tests play a goroutine that holds a lock of the drop-in, and meets a pause when it asks for a second one.

var dropInKinds = []string{"drop-in", "two tries", "generated value"}

// lockOuter acquires a lock of the drop-in that has another name than the one of the World.
func lockOuter(w *locktest.World, locker *redlatch.Locker) *redlatch.Mutex {
	outer := locker.NewMutex("outer", locktest.DropIn)
	w.Must(outer.Lock(w.Context()))
	return outer
}

// wantHalfLeft checks that the lock has half of its expiry left, less the time that has passed before the inner call.
func wantHalfLeft(w *locktest.World, outer *redlatch.Mutex, unless time.Duration) {
	w.Helper()
	if left, want := time.Until(outer.Until()), min(locktest.Expiry/2, unless); left != want {
		w.Errorf("the outer lock has %v left, want %v", left, want)
	}
}

func TestFailoverSparesTheOuterLock(t *testing.T) {
	for _, kind := range dropInKinds {
		for _, work := range []time.Duration{0, time.Second, 6 * time.Second} {
			t.Run(kind+"/"+work.String(), func(t *testing.T) {
				runReplicated(t, "", func(w *locktest.World, failOver func()) {
					outer := lockOuter(w, w.Locker)
					time.Sleep(work)
					failOver()
					before := time.Until(outer.Until())
					inner := w.Lock(lockKinds[kind]...)
					wantHalfLeft(w, outer, before)
					w.Must(inner.Unlock(w.Context()))
					w.Must(outer.Unlock(w.Context()))
				})
			})
		}
	}
}

func TestRestartFailsTheInnerLockInTime(t *testing.T) {
	for _, kind := range dropInKinds {
		t.Run(kind, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				time.Sleep(200 * time.Millisecond) // outside the gaps of the drop-in
				outer := lockOuter(w, redlatch.New(w.Pools(w.All()...)...))
				w.LoseData(w.Nodes)
				err := w.NewMutex(lockKinds[kind]...).Lock(w.Context())
				w.WantErr(err, redlatch.ErrNoQuorum, pool.ErrQuarantined)
				wantHalfLeft(w, outer, locktest.Expiry)
				w.WantNoKeys()
			})
		})
	}
}

func TestInnerLockWaitsForItsHolderButNotBehindPausedCalls(t *testing.T) {
	runReplicated(t, "", func(w *locktest.World, failOver func()) {
		holder := w.Lock()
		failOver()
		paused := w.StartLock(w.NewMutex())
		outer := w.Locker.NewMutex("outer", locktest.DropIn)
		w.Must(outer.TryLock(w.Context()))
		time.AfterFunc(5*time.Second, func() { w.Must(holder.Unlock(w.Context())) })
		w.WantWithin(5*time.Second+spread, func() { w.Must(w.Lock(locktest.DropIn).Unlock(w.Context())) })
		w.Must(outer.Unlock(w.Context()))
		if paused.Returned() {
			w.Errorf("the native call has not paused")
		}
	})
}

func TestOtherLocksDoNotShortenThePause(t *testing.T) {
	others := map[string]func(w *locktest.World, all *sync.WaitGroup){
		"released before": func(w *locktest.World, _ *sync.WaitGroup) {
			w.Must(lockOuter(w, w.Locker).Unlock(w.Context()))
		},
		"released in time": func(w *locktest.World, all *sync.WaitGroup) {
			other := lockOuter(w, w.Locker)
			all.Go(func() {
				time.Sleep(3 * time.Second)
				w.Must(other.Unlock(w.Context()))
			})
		},
		"extended in time": func(w *locktest.World, all *sync.WaitGroup) {
			other := lockOuter(w, w.Locker)
			all.Go(func() {
				for range 4 {
					time.Sleep(3 * time.Second)
					w.Must(other.Extend(w.Context()))
				}
			})
		},
		"expired before": func(w *locktest.World, _ *sync.WaitGroup) {
			lockOuter(w, w.Locker)
			time.Sleep(locktest.Expiry)
		},
		"acquired later": func(w *locktest.World, all *sync.WaitGroup) {
			all.Go(func() {
				time.Sleep(time.Millisecond)
				w.Must(w.Locker.NewMutex("later", locktest.DropIn, redlatch.WithExpiry(time.Second)).TryLock(w.Context()))
			})
		},
		"long expiry": func(w *locktest.World, _ *sync.WaitGroup) {
			w.Must(w.Locker.NewMutex("long", locktest.DropIn, redlatch.WithExpiry(15*time.Second)).Lock(w.Context()))
		},
		"same name": func(w *locktest.World, _ *sync.WaitGroup) {
			w.Lock(locktest.DropIn)
			w.Evict(0)
		},
	}
	for name, begin := range others {
		t.Run(name, func(t *testing.T) {
			runReplicated(t, "", func(w *locktest.World, failOver func()) {
				var all sync.WaitGroup
				begin(w, &all)
				failOver()
				wantPause(w, failoverPause, func() { w.Lock(locktest.DropIn) })
				all.Wait()
			})
		})
	}
}
