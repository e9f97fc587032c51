package line_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
)

// The goroutines of a process acquire the lock in the order of their calls. If 50 goroutines are waiting, a handoff
// needs no more requests than with two waiting goroutines.
func TestGoroutinesAcquireInOrder(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		cost := func(waiters int) (most int) {
			first := w.Lock()
			var all []*locktest.Waiter
			for i := range waiters {
				all = append(all, w.StartLock(w.NewMutex(redlatch.WithExpiry(time.Duration(i+8)*time.Second))))
				time.Sleep(time.Millisecond)
			}
			time.Sleep(20 * time.Millisecond)
			holder := first
			for len(all) > 0 {
				for i := range w.Nodes {
					w.TakeSent(i)
				}
				w.Must(holder.Unlock(w.Context()))
				w.WantHolder(all, 0)
				holder, all = all[0].Mutex, all[1:]
				time.Sleep(20 * time.Millisecond) // until the next client is in the wait queues
				sum := 0
				for i := range w.Nodes {
					sum += len(w.TakeSent(i))
				}
				most = max(most, sum)
			}
			w.Must(holder.Unlock(w.Context()))
			w.WantNoKeys()
			w.WantNoQueues()
			return most
		}
		few, many := cost(2), cost(50)
		if few != many || few > 4*len(w.Nodes) {
			w.Errorf("a handoff costs %d requests with two waiters, and %d with 50", few, many)
		}
	})
}

// Goroutines that share a mutex also acquire the lock in the order of their calls.
func TestGoroutinesThatShareAMutexAcquireInOrder(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		m := w.NewMutex()
		w.Must(m.Lock(w.Context()))
		var all []*locktest.Waiter
		for range 20 {
			all = append(all, w.StartLock(m))
		}
		for ; len(all) > 0; all = all[1:] {
			time.Sleep(time.Second)
			w.Must(m.Extend(w.Context()))
			w.Must(m.Unlock(w.Context()))
			w.WantHolder(all, 0)
		}
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// A goroutine that waits behind another goroutine gives up when its tries are used up. Its last try sends a request to
// the nodes.
func TestQueuedGoroutineUsesUpItsTries(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		first := w.StartLock(w.NewMutex(locktest.WithRetryDelay(time.Hour)))
		var tries []int
		delay := locktest.WithRetryDelayFunc(func(try int) time.Duration {
			tries = append(tries, try)
			return time.Duration(try) * time.Second
		})
		w.WantDuration(6*time.Second, func() {
			w.WantErr(w.NewMutex(locktest.WithTries(4), delay).Lock(w.Context()), redlatch.ErrTaken)
		})
		if want := []int{1, 2, 3}; !slices.Equal(tries, want) {
			w.Errorf("the delay function was called with %v, want %v", tries, want)
		}
		time.AfterFunc(6*time.Second-time.Millisecond, func() { deleteKey(w, held.Value()) })
		m := w.NewMutex(locktest.WithTries(4), delay)
		w.WantDuration(6*time.Second, func() { w.Must(m.Lock(w.Context())) })
		if first.Returned() {
			w.Errorf("the first Lock has returned %v", first.Err)
		}
		w.Must(m.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{first}, 0)
	})
}

// A goroutine that gives up reports why the lock is unavailable, even if it was not first in its process's queue.
func TestErrorOfAQueuedGoroutine(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, want := range []error{redlatch.ErrTaken, redlatch.ErrNoQuorum} {
			for i, faulty := range w.Faulty {
				if want == redlatch.ErrNoQuorum {
					faulty.Refuse(locktest.ErrDown)
				} else {
					w.Take(i)
				}
			}
			all := w.QueueGoroutines(w.Locker, 3, redlatch.WithMaxWait(time.Second))
			for _, g := range all {
				<-g.Done
				w.WantErr(g.Err, want)
				if g.Took != time.Second || errors.Is(g.Err, context.DeadlineExceeded) || want != redlatch.ErrTaken && errors.Is(g.Err, redlatch.ErrTaken) {
					w.Errorf("Lock returned after %v, want 1s; the error is %v", g.Took, g.Err)
				}
			}
		}
	})
}

// A goroutine that is not first in its process's queue sends no requests. To avoid a busy loop, it waits 1 ms between
// tries if the retry delay is 0.
func TestQueuedGoroutineWithoutRetryDelay(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock()
		first := w.StartLock(w.NewMutex())
		m := w.NewMutex(locktest.WithTries(32), locktest.WithRetryDelay(0))
		w.WantDuration(31*time.Millisecond, func() { w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken) })
		second := w.StartLock(w.NewMutex(locktest.WithTries(math.MaxInt), locktest.WithRetryDelay(-1)))
		time.Sleep(time.Second + time.Millisecond/2) // between two tries: the first in line would ask without any pause
		w.Must(held.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{first, second}, 0)
		w.Must(first.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{second}, 0)
		w.Must(second.Unlock(w.Context()))
	})
}

// If the context of a waiting goroutine is cancelled, the goroutine leaves every wait queue before Lock returns. The
// next goroutine then takes its place at once.
func TestCancelledGoroutineLeavesTheQueue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(redlatch.WithExpiry(time.Hour))
		ctx, cancel := context.WithCancel(context.Background())
		var all []*locktest.Waiter
		for range 4 {
			all = append(all, w.StartLockContext(ctx, w.NewMutex()))
		}
		last := w.StartLock(w.NewMutex())
		time.Sleep(time.Second)
		w.WantDuration(0, func() {
			cancel()
			for _, g := range all {
				<-g.Done
				w.WantErr(g.Err, context.Canceled, redlatch.ErrTaken)
			}
		})
		w.Must(held.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{last}, 0)
		w.Must(last.Unlock(w.Context()))
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// A randomCounter is a machine.Real that counts how many random numbers it has returned. A waiting goroutine needs one
// random number for each retry delay.
type randomCounter struct {
	machine.Real
	count atomic.Int32
}

func (d *randomCounter) N(n time.Duration) time.Duration {
	d.count.Add(1)
	return d.Real.N(n)
}

// If two goroutines of a process wait for a lock, the second one sleeps until the first one stops waiting.
func TestGoroutineInTheQueueSleeps(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock()
		first := w.StartLock(w.NewMutex())
		time.Sleep(time.Second)
		var d randomCounter
		second := w.StartLock(w.NewMutex(locktest.OnMachine(&d)))
		time.Sleep(time.Second)
		before := d.count.Load()
		time.Sleep(5 * time.Second)
		if got := d.count.Load(); got != before {
			w.Errorf("the second goroutine woke up %d times", got-before)
		}
		w.Must(held.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{first, second}, 0)
		w.Must(first.Unlock(w.Context()))
		w.WantHolder([]*locktest.Waiter{second}, 0)
		w.Must(second.Unlock(w.Context()))
	})
}

// If the retry delay function panics, the goroutine still leaves all wait queues.
func TestPanicWhileWaiting(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for _, at := range []int{1, 2} {
			for before := range 2 {
				held := w.Lock()
				first := w.QueueGoroutines(w.Locker, before)
				time.Sleep(10 * time.Millisecond) // until the nodes can notify the first goroutine
				func() {
					defer func() {
						if recover() == nil {
							w.Error("Lock did not panic")
						}
					}()
					w.NewMutex(locktest.WithRetryDelayFunc(func(try int) time.Duration {
						if try == at {
							panic("the delay function")
						}
						return 100 * time.Millisecond
					})).Lock(w.Context())
				}()
				synctest.Wait()
				for i, node := range w.Nodes {
					if queue := node.Queues()[locktest.Name]; len(queue) != before {
						w.Errorf("the wait queue %q of node %d has the wrong length", queue, i)
					}
				}
				w.Must(held.Unlock(w.Context()))
				for _, g := range first {
					w.WantHolder(first, 0)
					w.Must(g.Unlock(w.Context()))
				}
				w.WantNoKeys()
				w.WantNoQueues()
			}
		}
	})
}

// If a goroutine sets its key on some nodes but must then queue behind another goroutine, it releases those keys, even
// on nodes that have not answered yet. Otherwise, the keys would block the goroutine at the front of the queue.
func TestQueuedGoroutineReleasesItsVotes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := &locktest.World{T: t, Nodes: []*memory.Node{memory.New(), memory.New()}}
		var asked atomic.Int32
		w.Locker = redlatch.New(locktest.PoolFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			time.Sleep(time.Millisecond)
			return w.Nodes[0].Ask(ctx, req)
		}), locktest.PoolFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			switch asked.Add(1) {
			case 1:
				time.Sleep(10 * time.Millisecond)
			case 2:
				time.Sleep(5 * time.Millisecond)
			}
			return w.Nodes[1].Ask(ctx, req)
		}))
		w.Take(0)
		all := []*locktest.Waiter{w.StartLock(w.NewMutex())}
		time.Sleep(time.Millisecond / 2)
		all = append(all, w.StartLock(w.NewMutex()))
		time.Sleep(time.Second)
		w.Evict(0)
		<-all[0].Done
		if all[0].Took > 1300*time.Millisecond {
			t.Errorf("Lock took %v, want at most 1.3s", all[0].Took)
		}
		w.Must(all[0].Unlock(w.Context()))
		<-all[1].Done
		w.Must(all[1].Unlock(w.Context()))
		w.Must(w.Locker.Close(context.Background()))
		w.WantNoKeys()
	})
}

var errRandom = errors.New("no randomness")

// If no value can be generated, Lock fails at once, even if the lock is contended.
func TestWaitWithoutValue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		// After this call, the lock counts as contended.
		w.WantErr(w.NewMutex(locktest.WithTries(2)).Lock(w.Context()), redlatch.ErrTaken)
		m := w.NewMutex(locktest.WithGenValueFunc(func() (string, error) { return "", errRandom }))
		w.WantDuration(0, func() { w.WantErr(m.Lock(w.Context()), errRandom) })
		w.WantKeys("another")
		w.WantNoQueues()
	})
}

// If a lock is not contended, Lock makes its first try without joining the wait queues. If a goroutine of this process
// has waited for the lock in the last 10 seconds, Lock joins the wait queues at once.
func TestContendedLockIsQueuedForAtOnce(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		want := func(what string, waits bool) {
			w.Helper()
			w.Faulty[0].ClearRequests()
			m := w.NewMutex(locktest.LongExpiry...)
			w.Must(m.Lock(w.Context()))
			synctest.Wait()
			for _, req := range w.Faulty[0].Requests() {
				if req.Wait != waits {
					w.Errorf("%s: Lock asks for a place in the wait queue: %v", what, req.Wait)
				}
			}
			w.Must(m.Unlock(w.Context()))
			synctest.Wait()
		}
		want("at first", false)
		want("again", false)
		held := w.Lock(locktest.LongExpiry...)
		synctest.Wait()
		w.TakeSent(0)
		local := w.QueueGoroutines(w.Locker, 3, locktest.LongExpiry...)
		time.Sleep(time.Second)
		w.Must(held.Unlock(w.Context()))
		for _, g := range local {
			<-g.Done
			w.Must(g.Unlock(w.Context()))
		}
		time.Sleep(10*time.Second - time.Millisecond)
		want("after contention", true)
		time.Sleep(10 * time.Second)
		want("after 10 more seconds", false)
	})
}

// The holder of a mutex needs one round trip to extend the lock, and one to release it, no matter how many goroutines
// wait.
func TestWaitingGoroutinesDoNotDelayTheHolder(t *testing.T) {
	for driver, run := range locktest.Drivers {
		for _, n := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s N=%d", driver, n), func(t *testing.T) {
				run(t, n, func(w *locktest.World) {
					for _, faulty := range w.Faulty {
						faulty.Delay(10*time.Millisecond, 10*time.Millisecond)
					}
					m := w.Lock()
					ctx, cancel := context.WithCancel(context.Background())
					defer cancel()
					for range 50 {
						go m.Lock(ctx)
					}
					time.Sleep(time.Second)
					for range 10 {
						w.WantDuration(20*time.Millisecond, func() { w.Must(m.Extend(w.Context())) })
						w.WantDuration(20*time.Millisecond, func() { w.Must(locktest.Valid(m)) })
					}
					w.WantDuration(20*time.Millisecond, func() { w.Must(m.Unlock(w.Context())) })
				})
			})
		}
	}
}
