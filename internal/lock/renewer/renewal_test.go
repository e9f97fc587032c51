package renewer_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// Do renews the lock each time a third of the expiry has passed. The new value of Mutex.Until is computed from the time
// at which the renewal started.
func TestRenewalAtEachThirdOfTheExpiry(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		const delay = 100 * time.Millisecond
		for _, faulty := range w.Faulty {
			faulty.Delay(delay, delay)
		}
		start := time.Now()
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			m := redlatch.FromContext(ctx)
			w.TakeSentBesideBeats(0)
			for i := range 10 {
				due := start.Add(time.Duration(i) * (locktest.Expiry / 3))
				if got := m.Until(); !got.Equal(due.Add(locktest.Validity)) {
					t.Fatalf("the lock is valid until %v, want %v", got, due.Add(locktest.Validity))
				}
				next := due.Add(locktest.Expiry / 3)
				time.Sleep(time.Until(next) - 1)
				if sent := w.TakeSentBesideBeats(0); len(sent) != 0 {
					t.Errorf("the node received %v, want nothing", sent)
				}
				time.Sleep(time.Nanosecond)
				if sent := w.TakeSentBesideBeats(0); !slices.Equal(sent, []protocol.Op{protocol.Extend}) {
					t.Errorf("the node received %v, want one extend", sent)
				}
				time.Sleep(2 * delay)
				synctest.Wait()
			}
			w.WantHeld(ctx)
			return nil
		}))
	})
}

// A lock is renewed in time even if its expiry is short.
func TestRenewalOfAShortLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(context.Context) error {
			w.TakeSentBesideBeats(0)
			time.Sleep(time.Second - 1)
			if got := len(w.TakeSentBesideBeats(0)); got != 19 {
				t.Errorf("got %d renewals in a second, want one every 50 ms", got)
			}
			return nil
		}, redlatch.WithExpiry(150*time.Millisecond)))
	})
}

// If the function passed to Do extends the lock itself, the next renewal is due a third of the expiry later. The
// function can also set a shorter expiry.
func TestExtendPostponesTheRenewal(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			m := redlatch.FromContext(ctx)
			w.TakeSentBesideBeats(0)
			for range 100 {
				time.Sleep(locktest.Expiry/3 - time.Second)
				w.Must(m.Extend(w.Context()))
			}
			if sent := w.TakeSentBesideBeats(0); len(sent) != 100 {
				t.Errorf("the node received %d requests, want 100", len(sent))
			}
			locktest.Apply(m, redlatch.WithExpiry(time.Second))
			w.Must(m.Extend(w.Context()))
			time.Sleep(time.Minute)
			w.WantHeld(ctx)
			return nil
		}, redlatch.WithExpiry(locktest.Expiry)))
	})
}

// If a minority of the nodes loses its data, the lock is kept, and the next renewal sets the key on these nodes again.
func TestRenewalRepairsNodes(t *testing.T) {
	locktest.RunEach(t, []int{3, 5}, func(w *locktest.World) {
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			time.Sleep(time.Second)
			w.LoseData(w.Nodes[:len(w.Nodes)/2])
			time.Sleep(time.Minute)
			w.WantHeld(ctx)
			for i, node := range w.Nodes {
				if got := node.Keys()[locktest.Name]; got != redlatch.FromContext(ctx).Value() {
					t.Errorf("node %d has the key %q, want the value of the lock", i, got)
				}
			}
			return nil
		}))
	})
}

// Each renewal sends the lock's fencing token to the nodes.
func TestRenewalCarriesTheFencingToken(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			fence := redlatch.FromContext(ctx).Fence()
			if fence == 0 {
				w.Error("the lock has no token")
			}
			for i := range w.Nodes {
				w.TakeSent(i)
			}
			time.Sleep(locktest.Expiry)
			for i, faulty := range w.Faulty {
				requests := slices.DeleteFunc(faulty.Requests(), locktest.IsBeat)
				if len(requests) == 0 {
					w.Errorf("node %d received no renewal", i)
				}
				for _, req := range requests {
					if req.Op != protocol.Extend || req.Fence != fence {
						w.Errorf("node %d received %v with the token %d, want %d", i, req.Op, req.Fence, fence)
					}
				}
			}
			return nil
		}, redlatch.WithFence()))
	})
}

// If the nodes return without the key, the holder notices that no later than the slowest waiting client asks for the lock.
func TestLossIsNoticedSoonAfterAnOutage(t *testing.T) {
	const slowestWaiter = 250 * time.Millisecond
	for _, expiry := range []time.Duration{2 * time.Second, 30 * time.Second, time.Hour} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			for range 20 {
				held, err := w.Locker.Hold(w.Context(), locktest.Name, redlatch.WithExpiry(expiry))
				w.Must(err)
				w.LoseData(w.Nodes)
				for _, faulty := range w.Faulty {
					faulty.Refuse(locktest.ErrDown)
				}
				time.Sleep(expiry/3 + time.Second)
				for _, faulty := range w.Faulty {
					faulty.Refuse(nil)
				}
				w.WantWithin(slowestWaiter, func() { <-held.Context().Done() })
				w.WantErr(held.Release(), redlatch.ErrLost)
			}
		})
	}
}

func TestManyLocksRetrySlowly(t *testing.T) {
	const locks, expiry = 1000, time.Minute
	locktest.Run(t, 1, func(w *locktest.World) {
		for i := range locks {
			held, err := w.Locker.Hold(w.Context(), fmt.Sprint(i), redlatch.WithExpiry(expiry))
			w.Must(err)
			defer held.Release()
		}
		w.Faulty[0].Refuse(locktest.ErrDown)
		defer w.Faulty[0].Refuse(nil)
		time.Sleep(expiry/3 + time.Second)
		w.TakeSent(0)
		time.Sleep(time.Second)
		if sent := len(w.TakeSent(0)); sent < locks || sent > 3*locks {
			w.Errorf("got %d retries in a second, want %d to %d", sent, locks, 3*locks)
		}
	})
}

// If a renewal fails, it is retried. The lock is kept if a retry succeeds before the lock expires.
func TestFailedRenewalIsRetried(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for range 20 {
			w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
				time.Sleep(time.Second)
				w.TakeSent(0)
				for _, faulty := range w.Faulty {
					faulty.Refuse(locktest.ErrDown)
				}
				time.Sleep(locktest.Validity - time.Second - locktest.NodeTimeout)
				if sent := len(w.TakeSent(0)); sent < 10 || sent > 100 {
					t.Errorf("the renewal was tried %d times, want 10 to 100", sent)
				}
				for _, faulty := range w.Faulty {
					faulty.Refuse(nil)
				}
				time.Sleep(locktest.NodeTimeout)
				w.WantHeld(ctx)
				time.Sleep(time.Minute)
				w.WantHeld(ctx)
				return nil
			}))
		}
	})
}

// If a majority of the nodes does not respond, Do cancels its function's context exactly when the lock expires. Do
// returns soon after the function has returned. Both are true even if the driver ignores timeouts.
func TestContextEndsWithTheLock(t *testing.T) {
	for driver, run := range locktest.Drivers {
		for _, n := range []int{1, 3, 5} {
			t.Run(fmt.Sprintf("%sN=%d", driver, n), func(t *testing.T) {
				run(t, n, func(w *locktest.World) {
					var until, ended, returned time.Time
					err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
						synctest.Wait() // until all nodes have granted the lock
						for _, faulty := range w.Faulty[:n/2+1] {
							faulty.Hang()
						}
						<-ctx.Done()
						until, ended = redlatch.FromContext(ctx).Until(), time.Now()
						w.WantEnded(ctx, redlatch.ErrLost, pool.ErrNoAnswer)
						time.Sleep(time.Second)
						returned = time.Now()
						return nil
					})
					w.WantErr(err, redlatch.ErrLost, pool.ErrNoAnswer)
					if !ended.Equal(until) {
						t.Errorf("the context was cancelled at %v, want %v", ended, until)
					}
					if got := time.Since(returned); got > 20*time.Millisecond {
						t.Errorf("Do returned %v after the function, want at most 20ms", got)
					}
				})
			})
		}
	}
}

// With WithGrace, the context is cancelled before the lock expires, so that the function has time to stop and the lock
// can still be released.
func TestContextEndsBeforeTheLockByTheGrace(t *testing.T) {
	const grace = 3 * time.Second
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var m *redlatch.Mutex
		err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			m = redlatch.FromContext(ctx)
			time.Sleep(time.Hour)
			w.WantHeld(ctx)
			for _, faulty := range w.Faulty {
				faulty.Hang()
			}
			<-ctx.Done()
			w.WantEnded(ctx, redlatch.ErrLost)
			if got := time.Until(m.Until()); got != grace {
				t.Errorf("the context was cancelled %v before the end, want %v", got, grace)
			}
			for _, faulty := range w.Faulty {
				faulty.Resume()
			}
			return nil
		}, redlatch.WithGrace(grace))
		w.WantErr(err, redlatch.ErrLost)
		if time.Until(m.Until()) <= 0 {
			t.Error("the lock was not released before its end")
		}
		synctest.Wait()
		w.WantNoKeys()
	})
}

// If a minority of the nodes does not respond, renewals are not delayed.
func TestRenewalWithAMinorityUnresponsive(t *testing.T) {
	for driver, run := range locktest.Drivers {
		for _, n := range []int{3, 5} {
			t.Run(fmt.Sprintf("%sN=%d", driver, n), func(t *testing.T) {
				run(t, n, func(w *locktest.World) {
					for _, faulty := range w.Faulty[:n/2] {
						faulty.Hang()
					}
					w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
						for range 100 {
							time.Sleep(locktest.Expiry / 3)
							w.WantHeld(ctx)
							synctest.Wait()
							if got := time.Until(redlatch.FromContext(ctx).Until()); got != locktest.Validity {
								t.Fatalf("the lock is valid for %v, want %v", got, locktest.Validity)
							}
						}
						return nil
					}))
				})
			})
		}
	}
}

// The function's context is cancelled before another client can acquire the lock.
func TestContextEndsBeforeTheNextHolder(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		lost := false
		start := time.Now()
		var group sync.WaitGroup
		group.Go(func() {
			err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
				for _, faulty := range w.Faulty {
					faulty.Hang()
				}
				<-ctx.Done()
				lost = true
				return nil
			})
			w.WantErr(err, redlatch.ErrLost)
		})
		synctest.Wait()
		next := w.NewProcess()
		w.Must(next.NewMutex(locktest.Name).Lock(w.Context()))
		if !lost {
			t.Error("the context of the previous holder is not cancelled")
		}
		if got := time.Since(start); got < locktest.Expiry || got > locktest.Expiry+10*time.Millisecond {
			t.Errorf("the next holder acquired the lock after %v, want %v", got, locktest.Expiry)
		}
		group.Wait()
	})
}

// A process can hold a thousand locks even if the latency is high, because it sends the renewals in parallel.
func TestRenewalsOnDistantServers(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		const locks, expiry, delay = 1000, 4 * time.Second, 100 * time.Millisecond
		for _, faulty := range w.Faulty {
			faulty.Delay(delay, delay)
		}
		var lost atomic.Int64
		var group sync.WaitGroup
		for i := range locks {
			group.Go(func() {
				err := w.Locker.Do(context.Background(), fmt.Sprint(locktest.Name, i), func(ctx context.Context) error {
					select {
					case <-time.After(2 * expiry):
					case <-ctx.Done():
					}
					return nil
				}, redlatch.WithExpiry(expiry), redlatch.WithNodeTimeout(expiry/5))
				if err != nil {
					lost.Add(1)
				}
			})
		}
		group.Wait()
		if got := lost.Load(); got > 0 {
			t.Errorf("%d of %d locks were lost", got, locks)
		}
	})
}

// Each renewal needs one command, and at most two goroutines at a time. These limits apply even while the node is
// unresponsive and while it recovers.
func TestRenewalsOfHundredsOfLocks(t *testing.T) {
	const locks = 500
	for driver, run := range locktest.Drivers {
		t.Run(driver, func(t *testing.T) {
			run(t, 1, func(w *locktest.World) {
				before := runtime.NumGoroutine()
				var kept atomic.Int64
				var group sync.WaitGroup
				release := make(chan struct{})
				for i := range locks {
					group.Go(func() {
						err := w.Locker.Do(context.Background(), fmt.Sprint(locktest.Name, i), func(ctx context.Context) error {
							select {
							case <-release:
								kept.Add(1)
							case <-ctx.Done():
							}
							return ctx.Err()
						})
						if err != nil {
							t.Error(err)
						}
					})
				}
				synctest.Wait()
				runtime.GC() // a collection in progress would make ended goroutines count again
				if got := runtime.NumGoroutine() - before - locks; got > 5 {
					t.Errorf("got %d goroutines in addition to those of the functions, want at most 5", got)
				}
				w.Faulty[0].ClearRequests()
				w.Faulty[0].Delay(time.Millisecond, 0)
				for range 3 {
					time.Sleep(locktest.Expiry / 3)
					w.WantGoroutines(before + 4*locks + 5)
				}
				time.Sleep(time.Second)
				if got := len(w.TakeSentBesideBeats(0)); got != 3*locks {
					t.Errorf("got %d commands, want %d", got, 3*locks)
				}
				w.Faulty[0].Hang()
				for range 20 {
					time.Sleep(200 * time.Millisecond)
					w.WantGoroutines(before + 4*locks + 75) // the probes do not grow with the locks
				}
				w.Faulty[0].Resume()
				time.Sleep(locktest.Expiry)
				w.WantGoroutines(before + 4*locks + 5)
				close(release)
				group.Wait()
				if got := kept.Load(); got != locks {
					t.Errorf("%d locks were kept, want all", got)
				}
				synctest.Wait()
				w.WantGoroutines(before)
			})
		})
	}
}
