package line_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// hangUpTraffic sends twice as many requests as the lock can serve, and returns how many finish before their callers hang
// up. They arrive at regular times, so in the order of arrival, each one would acquire the lock just before that.
func hangUpTraffic(parent context.Context, lockers []*redlatch.Locker, length time.Duration) int {
	var requests sync.WaitGroup
	var finished atomic.Int64
	for i := range int(2 * length / workTime) {
		time.Sleep(workTime / 2)
		requests.Go(func() {
			ctx, hangUp := context.WithCancel(parent)
			time.AfterFunc(requestLimit, hangUp)
			lockers[i%len(lockers)].Do(ctx, locktest.Name, func(ctx context.Context) error {
				select {
				case <-time.After(workTime):
					finished.Add(1)
				case <-ctx.Done():
				}
				return nil
			})
		})
	}
	requests.Wait()
	return int(finished.Load())
}

func TestLockFinishesRequestsIfCallersHangUp(t *testing.T) {
	const length = 12 * time.Second // includes a return to the order of arrival
	for _, test := range []struct {
		processes   int
		farDeadline bool
	}{{1, false}, {4, false}, {4, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				parent, cancel := context.WithTimeout(w.Context(), time.Minute)
				defer cancel()
				if !test.farDeadline {
					parent = w.Context()
				}
				lockers := replicas(w, test.processes, true)
				if got, want := hangUpTraffic(parent, lockers, length), int(length/workTime)*3/4; got < want {
					w.Errorf("%d requests have finished in time, want at least %d", got, want)
				}
				time.Sleep(2*time.Second + requestLimit)
				wantOrder(w, lockers)
			})
		})
	}
}

// wantWorkersInOrder lets 20 workers take turns for the given time. Each turn acquires the lock with the given function.
func wantWorkersInOrder(w *locktest.World, l *redlatch.Locker, length time.Duration, lock func(*redlatch.Mutex) error) {
	end := time.Now().Add(length)
	var mu sync.Mutex
	var starts []time.Time // of the calls, in the order of their turns
	var workers sync.WaitGroup
	for range 20 {
		time.Sleep(time.Millisecond)
		workers.Go(func() {
			m := l.NewMutex(locktest.Name)
			for start := time.Now(); start.Before(end); start = time.Now() {
				w.Must(lock(m))
				mu.Lock()
				starts = append(starts, start)
				mu.Unlock()
				time.Sleep(workTime)
				w.Must(m.Unlock(w.Context()))
			}
		})
	}
	workers.Wait()
	if !slices.IsSortedFunc(starts, time.Time.Compare) {
		w.Errorf("the workers have not kept their order")
	}
}

func TestCallsThatCannotBeCancelledKeepTheirOrder(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		lockers := replicas(w, 1, true)
		var traffic sync.WaitGroup
		traffic.Go(func() { hangUpTraffic(w.Context(), lockers, 4*time.Second) })
		wantWorkersInOrder(w, lockers[0], 4*time.Second, func(m *redlatch.Mutex) error { return m.Lock(context.Background()) })
		traffic.Wait()
	})
}

func TestCancellingAfterLockIsNoOverload(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		wantWorkersInOrder(w, replicas(w, 1, true)[0], 2*time.Second, func(m *redlatch.Mutex) error {
			ctx, cancel := context.WithCancel(w.Context())
			defer cancel()
			return m.Lock(ctx)
		})
	})
}

func TestCancellingBeforeEachReleaseIsNoOverload(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		wantWorkersInOrder(w, replicas(w, 1, true)[0], 2*time.Second, func(m *redlatch.Mutex) error {
			ctx, cancel := context.WithCancel(w.Context())
			defer time.AfterFunc(workTime-time.Microsecond, cancel)
			return m.Lock(ctx)
		})
	})
}

// Three of four calls cancel their context when they have the lock, or after a first step of their work.
func TestCancellingAfterSomeLocksIsNoOverload(t *testing.T) {
	for _, after := range []time.Duration{0, workTime / 5} {
		locktest.Run(t, 1, func(w *locktest.World) {
			var turns atomic.Int32
			wantWorkersInOrder(w, replicas(w, 1, true)[0], 4*time.Second, func(m *redlatch.Mutex) error {
				ctx, cancel := context.WithCancel(w.Context())
				w.Cleanup(cancel)
				err := m.Lock(ctx)
				if turns.Add(1)%4 != 0 {
					time.AfterFunc(after, cancel)
				}
				return err
			})
		})
	}
}

func TestSingleOrEarlyCancellationsAreNoOverload(t *testing.T) {
	const early, late = 10 * time.Millisecond, 60 * time.Millisecond
	for _, cancellations := range [][]time.Duration{{early, early, early}, {late}} {
		locktest.Run(t, 1, func(w *locktest.World) {
			lockers := replicas(w, 1, true)
			for range 2 {
				holder := w.Lock()
				for _, after := range cancellations {
					ctx, cancel := context.WithCancel(w.Context())
					time.AfterFunc(after, cancel)
					w.WantErr(lockers[0].NewMutex(locktest.Name).Lock(ctx), context.Canceled)
				}
				w.Must(holder.Unlock(w.Context()))
				wantOrder(w, lockers)
			}
		})
	}
}

// hangUp makes a call that is cancelled after 60 ms, unless it has finished by then.
func hangUp(w *locktest.World, l *redlatch.Locker) error {
	ctx, cancel := context.WithCancel(w.Context())
	time.AfterFunc(60*time.Millisecond, cancel)
	return l.Do(ctx, locktest.Name, func(context.Context) error { return nil })
}

func TestHangUpsFarApartAreNoOverload(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		lockers := replicas(w, 1, true)
		for range 2 {
			time.Sleep(time.Minute)
			holder := w.Lock()
			w.WantErr(hangUp(w, lockers[0]), context.Canceled)
			w.Must(holder.Unlock(w.Context()))
		}
		wantOrder(w, lockers)
	})
}

// The workers' context could be cancelled, as for a shutdown. In the order of arrival, each would wait for 450 ms.
func TestPatientWorkersHaveTurnsWhileOthersHangUp(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := replicas(w, 1, true)[0]
		end := time.Now().Add(6 * time.Second)
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				for start := time.Now(); start.Before(end); start = time.Now() {
					w.Must(l.Do(w.Context(), locktest.Name, func(context.Context) error {
						time.Sleep(50 * time.Millisecond)
						return nil
					}))
					if took := time.Since(start); took > 2*time.Second {
						w.Errorf("a worker's call took %v, want at most 2s", took)
					}
				}
			})
		}
		for time.Now().Before(end) {
			time.Sleep(510 * time.Millisecond)
			for range 3 {
				all.Go(func() { hangUp(w, l) })
			}
		}
		all.Wait()
	})
}
