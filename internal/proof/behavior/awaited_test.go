package behavior_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// These tests follow the commands of a recurring value that outlast their call.

// stallAll makes all nodes hang for the given time. They then run the requests in reverse order.
func stallAll(w *locktest.World, d time.Duration) {
	for _, faulty := range w.Faulty {
		faulty.Hang()
		time.AfterFunc(d, faulty.Resume)
	}
}

// wantOneRelease checks that the first node has received exactly one release.
func wantOneRelease(w *locktest.World) {
	w.Helper()
	releases := slices.DeleteFunc(w.TakeSent(0), func(op protocol.Op) bool { return op != protocol.Release })
	if len(releases) != 1 {
		w.Errorf("got %d releases, want 1", len(releases))
	}
}

func TestLockThatGivesUpInAStallLeavesNoKey(t *testing.T) {
	for _, stall := range []time.Duration{time.Second, 20 * time.Second} {
		for _, limit := range [][]redlatch.Option{nil, {redlatch.WithNodeTimeout(50 * time.Millisecond)}} {
			runRecurring(t, func(w *locktest.World) {
				m := w.Locker.With(limit...).With(redlatch.WithExpiry(time.Hour)).NewMutex(locktest.Name, namesWorker)
				stallAll(w, stall)
				w.WantWithin(550*time.Millisecond, func() {
					w.WantErr(within(w, 500*time.Millisecond, m.Lock), context.DeadlineExceeded)
				})
				w.Must(w.Locker.Close(w.Context()))
				w.WantNoKeys()
				wantOneRelease(w)
			})
		}
	}
}

// The first call leaves a slow release behind, and its key is lost. Further Lockers use the same clients.
func TestNextLockWaitsForTheReleaseOfItsValue(t *testing.T) {
	runRecurring(t, func(w *locktest.World) {
		delay := func(request time.Duration) {
			for _, faulty := range w.Faulty {
				faulty.Delay(request, 0)
			}
		}
		newMutex := func(name string) *redlatch.Mutex {
			return redlatch.New(w.Pools(w.All()...)...).NewMutex(name, namesWorker)
		}
		delay(2 * time.Second)
		w.WantErr(within(w, time.Millisecond, newMutex(locktest.Name).Lock), context.DeadlineExceeded)
		time.Sleep(2 * time.Second)
		w.Evict(w.All()...)
		delay(0)
		w.WantDuration(0, func() { w.Must(newMutex("other").Lock(w.Context())) })
		w.WantErr(within(w, time.Millisecond, newMutex(locktest.Name).Lock), context.DeadlineExceeded)
		time.Sleep(time.Second)
		w.Must(newMutex(locktest.Name).Lock(w.Context()))
		time.Sleep(3 * time.Second)
		w.WantErr(w.NewProcess().NewMutex(locktest.Name).TryLock(w.Context()), redlatch.ErrTaken)
	})
}

func TestLockWaitsForTheUnlockOfAnotherGoroutine(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock(namesWorker)
		w.Faulty[0].Delay(time.Second, 0)
		go m.Unlock(w.Context())
		w.LoseData(w.Nodes)
		w.Faulty[0].Delay(0, 0)
		w.Lock(namesWorker)
		time.Sleep(2 * time.Second)
		w.WantKeys(worker)
	})
}

// Node 2 still has the key of the first lock, which must not count for the second one.
func TestExtendWaitsForTheReleaseOfItsValue(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		first := w.Lock(namesWorker)
		synctest.Wait()
		w.Faulty[2].Delay(2*time.Second, 0)
		w.Must(first.Unlock(w.Context()))
		synctest.Wait()
		w.Faulty[2].Delay(0, 0)
		second := w.Lock(namesWorker)
		w.LoseData(w.Nodes[:1])
		w.WantErr(second.Extend(w.Context()), redlatch.ErrLost)
	})
}

func TestSlowMinorityDelaysNoCallAndKeepsNoKey(t *testing.T) {
	for _, failFast := range []bool{false, true} {
		for _, delay := range []time.Duration{50 * time.Millisecond, 5 * time.Second} {
			locktest.Run(t, 3, func(w *locktest.World) {
				option := locktest.Redsync(func(s *dropin.Settings) { s.FailFast = failFast })
				w.Faulty[2].Delay(delay, delay)
				for range 10 {
					m := w.NewMutex(namesWorker, option, redlatch.WithExpiry(time.Hour))
					w.WantDuration(0, func() {
						w.Must(within(w, time.Second, m.Lock))
						w.Must(within(w, time.Second, m.Unlock))
					})
					time.Sleep(30 * time.Millisecond)
				}
				w.Must(w.Locker.Close(w.Context()))
				w.WantNoKeys()
			})
		}
	}
}

// Node 2 counts as unresponsive when the locks are released. Its client drops each release whose context ends.
func TestStalledMinorityReceivesEachRelease(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		var stalled atomic.Bool
		resumed := make(chan struct{})
		connecting := locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if stalled.Load() {
				select {
				case <-resumed:
				case <-ctx.Done():
					return protocol.Answer{}, protocol.NotSent(ctx.Err())
				}
			}
			return w.Nodes[2].Ask(ctx, req)
		})
		l := redlatch.New(w.Faulty[0], w.Faulty[1], connecting).With(namesWorker, redlatch.WithExpiry(time.Hour))
		var held []*redlatch.Mutex
		for i := range 100 {
			held = append(held, l.NewMutex(fmt.Sprint(i)))
			w.Must(held[i].Lock(w.Context()))
			synctest.Wait()
		}
		held[20] = l.NewMutex("20", redlatch.WithValue(worker))
		stalled.Store(true)
		reused := l.NewMutex("reused")
		for range 100 { // most of these locks skip node 2, so their releases must not pile up there
			w.Must(reused.Lock(w.Context()))
			w.Must(reused.Unlock(w.Context()))
			time.Sleep(100 * time.Millisecond)
		}
		for _, m := range held {
			w.Must(within(w, time.Minute, m.Unlock))
			time.Sleep(100 * time.Millisecond)
		}
		close(resumed)
		w.Must(l.Close(w.Context()))
		if got := traces(w); got != 0 {
			w.Errorf("got %d keys, want none", got)
		}
	})
}

// The later tries of the call wait behind the first one, and are never sent.
func TestUnansweredTryHasOneRelease(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Hang()
		w.WantErr(w.NewMutex(namesWorker).Lock(w.Context()), redlatch.ErrNoQuorum)
		w.WantWithin(time.Minute, func() { w.Must(w.Locker.Close(w.Context())) })
		wantOneRelease(w)
	})
}

func TestAbandonedTryKeepsAnotherLockOfTheSameValue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		w.Must(w.NewProcess().NewMutex(locktest.Name, namesWorker).Lock(w.Context()))
		synctest.Wait()
		stallAll(w, time.Second)
		w.WantErr(within(w, time.Millisecond, w.NewMutex(namesWorker).Lock), context.DeadlineExceeded)
		time.Sleep(2 * time.Second)
		w.WantKeys(slices.Repeat([]string{worker}, len(w.Nodes))...)
	})
}

func TestHungNodeGathersLittleWorkForRecurringValues(t *testing.T) {
	runRecurring(t, func(w *locktest.World) {
		before := runtime.NumGoroutine()
		w.Faulty[0].Hang()
		for i := range 1000 {
			name := fmt.Sprint(i % 500)
			if within(w, 10*time.Millisecond, w.Locker.NewMutex(name, namesWorker).Lock) == nil {
				w.Must(w.Locker.NewMutex(name, redlatch.WithValue(worker)).Unlock(w.Context()))
			}
			time.Sleep(15 * time.Millisecond)
		}
		w.WantGoroutines(before + 300)
	})
}

func TestRecurringAcquireHasNoSecondCopy(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Hang() // stands for a dead connection, which the probes overtake
		l := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Op != protocol.Acquire {
				return w.Nodes[0].Ask(ctx, req)
			}
			return w.Faulty[0].Ask(ctx, req)
		}))
		w.WantErr(l.NewMutex(locktest.Name, locktest.WithOneValue()).TryLock(w.Context()), redlatch.ErrNoQuorum)
		if got := len(w.Faulty[0].Requests()); got != 1 {
			w.Errorf("got %d acquires, want 1", got)
		}
	})
}

// The client gives up its dead connection after 5 s, which is more than the patience of one try.
func TestFewTriesOutlastADeadConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].LoseReplies(1)
		time.AfterFunc(5*time.Second, w.Faulty[0].Resume)
		w.Lock(namesWorker, locktest.WithTries(3))
	})
}

// The client gives up the first acquire, which arrives after its release.
func TestLaterTryReleasesALateKey(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var broken atomic.Bool
		w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if broken.Swap(true) {
				return w.Nodes[0].Ask(ctx, req)
			}
			time.AfterFunc(10*time.Millisecond, func() { w.Nodes[0].Ask(w.Context(), req) })
			return protocol.Answer{}, pool.ErrClosed
		}))
		w.WantWithin(time.Second, func() { w.Lock(namesWorker) })
	})
}
