package line_test

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Lock fails with ErrTaken after the given number of tries.
func TestLockGivesUp(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Lock(redlatch.WithExpiry(time.Hour))
		var tries []int
		m := w.NewMutex(locktest.WithTries(4), locktest.WithRetryDelayFunc(func(n int) time.Duration {
			tries = append(tries, n)
			return time.Duration(n) * time.Second
		}))
		for i := range w.Nodes {
			w.TakeSent(i)
		}
		w.WantDuration(6*time.Second, func() { w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken) })
		if want := []int{1, 2, 3}; !slices.Equal(tries, want) {
			w.Errorf("the delay function was called with %v, want %v", tries, want)
		}
		// In addition to its tries, the client sends acquire requests to join the wait queue. It also sends one
		// whenever its process has sent nothing for 0.7 s. The release removes the client from the queue.
		for i := range w.Nodes {
			got := w.TakeSentBesideBeats(i)
			if n := len(got) - 1; n < 4 || n > 4+2+len(w.Nodes)+9 || !slices.Equal(got, append(slices.Repeat([]protocol.Op{protocol.Acquire}, n), protocol.Release)) {
				w.Errorf("node %d received %v, want several acquires and one release", i, got)
			}
		}
	})
}

// By default, Lock waits for 50 to 250 ms between two tries.
func TestDefaultDelays(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Lock()
		w.TakeSent(0)
		m := w.NewMutex(locktest.DropIn)
		start := time.Now()
		w.WantErr(m.Lock(w.Context()), redlatch.ErrTaken)
		if took := time.Since(start); took < 31*50*time.Millisecond || took > 31*250*time.Millisecond {
			w.Errorf("31 delays took %v, want 50 to 250 ms each", took)
		}
		// The client waits for a notification, so it asks only four times a second. These requests are needed because
		// the holder may not use wait queues.
		if got := len(w.TakeSentBesideBeats(0)); got < 32/2 || got > 32 {
			w.Errorf("got %d requests in %v, want 16 to 32", got, time.Since(start))
		}
	})
}

// The first try of Lock does not join the wait queue. Later tries join it.
func TestFirstTryDoesNotQueue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		w.NewMutex(redlatch.WithMaxWait(time.Second)).Lock(w.Context())
		for i, req := range w.Faulty[0].Requests() {
			if req.Op == protocol.Acquire && req.Wait != (i > 0) {
				w.Errorf("request %d: got Wait = %v, want it for all but the first", i, req.Wait)
			}
		}
	})
}

// Lock takes as long to use up its tries as it does in redsync, regardless of the client's place in the wait queue. The
// last try sends a request to the nodes, so it succeeds if the lock was released just before.
func TestTriesEndAtEveryPlaceInTheQueue(t *testing.T) {
	locktest.RunEach(t, []int{1, 3, 5}, func(w *locktest.World) {
		for place := 1; place <= 3; place++ {
			for _, freed := range []bool{false, true} {
				w.Take(w.All()...)
				all, processes := queueProcesses(w, place-1, locktest.LongExpiry...)
				p := w.NewProcess()
				var tries []int
				m := p.NewMutex(locktest.Name, locktest.WithTries(4), locktest.WithRetryDelayFunc(func(try int) time.Duration {
					tries = append(tries, try)
					return time.Duration(try) * 100 * time.Millisecond
				}))
				if freed {
					time.AfterFunc(600*time.Millisecond-time.Microsecond, w.Free)
				}
				w.WantDuration(600*time.Millisecond, func() {
					err := m.Lock(w.Context())
					if (err == nil) != freed {
						w.Errorf("place %d, lock freed before the last try: %v: got error %v", place, freed, err)
					}
					if !freed {
						w.WantErr(err, redlatch.ErrTaken)
					}
				})
				if want := []int{1, 2, 3}; !slices.Equal(tries, want) {
					w.Errorf("the delay function was called with %v, want %v", tries, want)
				}
				if !freed {
					w.Free()
				} else {
					w.Must(m.Unlock(w.Context()))
				}
				var served sync.WaitGroup
				for _, g := range all { // Free notifies no client, so the order is open
					served.Go(func() {
						<-g.Done
						w.Must(g.Err)
						w.Must(g.Unlock(w.Context()))
					})
				}
				served.Wait()
				// Close the last client first, so that no client is notified.
				for _, p := range slices.Backward(append(processes, p)) {
					w.Must(p.Close(context.Background()))
				}
				w.WantNoKeys()
				w.WantNoQueues()
			}
		}
	})
}

// Requests that are triggered by a notification or a lost subscription do not count toward the limit on tries.
func TestNotificationsUseUpNoTries(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock()
		p := w.NewProcess()
		var tries []int
		g := w.StartLock(p.NewMutex(locktest.Name, locktest.WithTries(3), locktest.WithRetryDelayFunc(func(try int) time.Duration {
			tries = append(tries, try)
			return time.Second
		})))
		for range 10 {
			time.Sleep(50 * time.Millisecond)
			for _, link := range p.Links {
				link.FailListen(locktest.ErrDown) // which breaks the subscription
				link.FailListen(nil)
			}
		}
		<-g.Done
		if !slices.Equal(tries, []int{1, 2}) {
			w.Errorf("the delay function was called with %v, want [1 2]", tries)
		}
		w.WantErr(g.Err, redlatch.ErrTaken)
		if g.Took != 2*time.Second {
			w.Errorf("Lock gave up after %v, want 2s", g.Took)
		}
		w.Must(held.Unlock(w.Context()))
		w.WantNoQueues()
	})
}

// Lock waits until its context ends.
func TestLockWaitsUntilItsContextEnds(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Take(w.All()...)
		all := []*locktest.Waiter{}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		for range 3 {
			all = append(all, w.StartLockContext(ctx, w.NewMutex()))
			all = append(all, w.StartLockContext(ctx, w.NewProcess().NewMutex(locktest.Name)))
		}
		for _, g := range all {
			<-g.Done
			w.WantErr(g.Err, context.DeadlineExceeded, redlatch.ErrTaken)
			if g.Took != 20*time.Second {
				w.Errorf("Lock waited for %v, want 20s; it returned %v", g.Took, g.Err)
			}
		}
		w.WantNoQueues()
	})
}

// A client whose context is cancelled leaves the wait queues, and the next client is notified. If the nodes hand the
// lock to the cancelled client at the same moment, the next client still acquires it at once.
func TestCancelledClientLeavesTheQueues(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		for _, late := range []bool{false, true} {
			held := w.Lock(locktest.LongExpiry...)
			ctx, cancel := context.WithCancel(context.Background())
			p := w.NewProcess()
			first := w.StartLockContext(ctx, p.NewMutex(locktest.Name, locktest.LongExpiry...))
			time.Sleep(5 * time.Millisecond)
			rest, _ := queueProcesses(w, 3, locktest.LongExpiry...)
			if late {
				for _, link := range p.Links {
					link.Delay(0, 50*time.Millisecond) // also for notifications
				}
				w.Must(held.Unlock(w.Context()))
				synctest.Wait()
				if first.Returned() {
					w.Error("Lock has returned before the notification")
				}
			}
			w.WantWithin(locktest.Cleanup, func() {
				cancel()
				<-first.Done
			})
			w.WantErr(first.Err, context.Canceled, redlatch.ErrTaken)
			if !late {
				w.Must(held.Unlock(w.Context()))
			}
			for i, g := range rest {
				w.WantDuration(0, func() { w.WantHolder(rest[i:], 0) })
				w.Must(g.Unlock(w.Context()))
			}
			time.Sleep(time.Second)
			w.WantNoKeys()
			w.WantNoQueues()
		}
	})
}

// The nodes hand the lock to a client whose last try is already under way. If this try fails, the nodes notify the next
// client.
func TestHandoffDuringTheLastTry(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		first := w.StartLock(p.NewMutex(locktest.Name, locktest.WithTries(2), locktest.WithRetryDelay(time.Second)))
		time.Sleep(5 * time.Millisecond)
		rest, _ := queueProcesses(w, 1, locktest.LongExpiry...)
		for _, link := range p.Links {
			link.Delay(10*time.Millisecond, 10*time.Millisecond)
		}
		time.Sleep(time.Until(first.Started.Add(time.Second + 15*time.Millisecond)))
		w.Must(held.Unlock(w.Context()))
		start := time.Now()
		<-rest[0].Done
		if took := time.Since(start); took > 20*time.Millisecond {
			w.Errorf("the next client acquired the lock after %v, want at most 20ms", took)
		}
		<-first.Done
		w.WantErr(first.Err, redlatch.ErrTaken)
		w.Must(rest[0].Unlock(w.Context()))
		time.Sleep(time.Second)
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// A client gives up while one node is unresponsive. When this node recovers, the client is removed from the node's wait
// queue, even if the recovery takes longer than the expiry.
func TestQueueIsLeftWhenItsNodeRecovers(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		ctx, cancel := context.WithCancel(context.Background())
		g := w.StartLockContext(ctx, p.NewMutex(locktest.Name))
		time.Sleep(10 * time.Millisecond)
		p.Links[2].Hang()
		w.Must(p.NewMutex("another").TryLock(w.Context()))
		time.Sleep(locktest.NodeTimeout)
		cancel()
		<-g.Done
		time.Sleep(2 * locktest.Expiry)
		p.Links[2].Resume()
		time.Sleep(time.Second)
		w.WantNoQueues()
		w.Must(held.Unlock(w.Context()))
	})
}

// If Lock gives up while a slow hook is delaying its acquire request, no key and no wait queue entry are left behind.
func TestUnsentAcquireIsReleased(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		w.FindQueues(p)
		slow := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.NodeRecovered {
				time.Sleep(locktest.NodeTimeout / 2)
			}
		})
		p.Links[2].Refuse(locktest.ErrDown)
		w.WantErr(p.NewMutex(locktest.Name, slow).TryLock(w.Context()), redlatch.ErrTaken)
		p.Links[2].Refuse(nil)
		ctx, cancel := context.WithTimeout(context.Background(), locktest.NodeTimeout/4)
		defer cancel()
		w.WantErr(p.NewMutex(locktest.Name, slow).Lock(ctx), context.DeadlineExceeded)
		w.Must(held.Unlock(w.Context()))
		time.Sleep(2 * time.Second)
		w.WantNoKeys()
		w.WantNoQueues()
	})
}

// The limit of WithMaxWait counts from the call of Lock, even if the servers hang. When the limit is reached, Lock
// makes one last try.
func TestMaxWaitOfAServerThatHangs(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, faulty := range w.Faulty {
			faulty.Hang()
		}
		start := time.Now()
		m := w.NewMutex(redlatch.WithMaxWait(time.Second), redlatch.WithNodeTimeout(locktest.NodeTimeout))
		w.WantErr(m.Lock(w.Context()), redlatch.ErrNoQuorum)
		if took := time.Since(start); took > time.Second+locktest.NodeTimeout {
			w.Errorf("Lock took %v, want at most 1s and the node timeout", took)
		}
	})
}

// If ctx ends while a waiting client asks the nodes, the error still explains why the previous try failed.
func TestWaitEndsDuringARequest(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		w.Take(w.All()...)
		ctx, cancel := context.WithTimeout(w.Context(), time.Second+10*time.Millisecond)
		defer cancel()
		time.AfterFunc(900*time.Millisecond, func() {
			for _, faulty := range w.Faulty {
				faulty.Delay(300*time.Millisecond, 0)
			}
		})
		w.WantErr(w.NewMutex(locktest.SteadyDelays).Lock(ctx), context.DeadlineExceeded, redlatch.ErrTaken)
	})
}

// More calls want the lock than it can serve, and most of them give up. The lock must not stay reserved for such calls.
func TestLockIsUsedWhileManyCallsGiveUp(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const length, hold, deadline = 2 * time.Second, 5 * time.Millisecond, 100 * time.Millisecond
		w.Faulty[0].Delay(time.Millisecond, time.Millisecond)
		lockers, end := []*redlatch.Locker{redlatch.New(w.Pools(0)...), redlatch.New(w.Pools(0)...)}, time.Now().Add(length)
		var turns atomic.Int64
		var callers sync.WaitGroup
		for i := range 64 {
			time.Sleep(deadline / 64)
			callers.Go(func() {
				for time.Now().Before(end) {
					ctx, cancel := context.WithTimeout(w.Context(), deadline)
					lockers[i%2].Do(ctx, locktest.Name, func(context.Context) error {
						turns.Add(1)
						time.Sleep(hold)
						return nil
					})
					cancel()
				}
			})
		}
		callers.Wait()
		for _, l := range lockers {
			w.Must(l.Close(w.Context()))
		}
		if got, want := turns.Load(), int64(35); got < want { // 13 if the calls leave the queue one at a time
			w.Errorf("got %d turns, want at least %d", got, want)
		}
	})
}

// Calls for many locks give up during a stall of a distant server. While such a call stays in the wait queue, a release can
// reserve the lock for it.
func TestCallsLeaveManyQueuesSoonAfterAStall(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const locks, oneWay = 60, 20 * time.Millisecond
		holder, waiter := redlatch.New(w.Pools(0)...), redlatch.New(w.Pools(0)...)
		ctx, giveUp := context.WithCancel(w.Context())
		var callers sync.WaitGroup
		for i := range locks {
			name := strconv.Itoa(i)
			w.Must(holder.NewMutex(name, redlatch.WithExpiry(time.Minute)).Lock(w.Context()))
			callers.Go(func() { w.WantErr(waiter.NewMutex(name).Lock(ctx), context.Canceled) })
		}
		w.Faulty[0].Delay(oneWay, oneWay)
		time.Sleep(time.Second)
		w.Faulty[0].Hang()
		time.Sleep(time.Second)
		giveUp()
		callers.Wait()
		time.Sleep(time.Second)
		w.Faulty[0].Resume()
		w.WantWithin(2*time.Second, func() { w.Must(waiter.Close(w.Context())) })
		w.Must(holder.Close(w.Context()))
	})
}
