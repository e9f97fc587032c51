package line_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// withoutQueues returns a pool that works like p, but does not support wait queues.
func withoutQueues(p pool.Pool) pool.Pool {
	return locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		req.Wait, req.Again, req.HandOver, req.Next, req.Explain = false, false, false, "", req.Explain || req.Wait
		return p.Ask(ctx, req)
	})
}

// withoutNotifications returns a pool that works like p, but sends no notifications.
func withoutNotifications(p pool.Pool) pool.Pool {
	return locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) { return p.Ask(ctx, req) })
}

// A client that receives no notifications keeps its place in the wait queues, and polls. It therefore acquires the lock
// soon after the release. If the nodes do not support wait queues, it acquires the lock after its retry delay.
func TestHandoffWithoutNotifications(t *testing.T) {
	const delay = locktest.SteadyDelay
	refused := func(err error) func(w *locktest.World, p *locktest.Process) {
		return func(w *locktest.World, p *locktest.Process) {
			for _, link := range p.Links {
				link.FailListen(err)
			}
		}
	}
	locker := func(wrap func(pool.Pool) pool.Pool) func(w *locktest.World, p *locktest.Process) {
		return func(w *locktest.World, p *locktest.Process) {
			var pools []pool.Pool
			for _, link := range p.Links {
				pools = append(pools, wrap(link))
			}
			p.Locker = redlatch.New(pools...)
		}
	}
	for _, test := range []struct {
		fault string
		most  time.Duration // the time limit for the handoff if the client has waited for half a second
		make  func(w *locktest.World, p *locktest.Process)
	}{
		{"broken subscription", 26 * time.Millisecond, refused(locktest.ErrDown)},
		{"refused subscription", 26 * time.Millisecond, refused(protocol.ErrNoNotifications)},
		{"lost notifications", 250 * time.Millisecond, func(w *locktest.World, p *locktest.Process) {
			for _, link := range p.Links {
				link.DropNotifications(true)
			}
		}},
		{"no notifications", 26 * time.Millisecond, locker(withoutNotifications)},
		{"no queues", delay, locker(withoutQueues)},
	} {
		for _, n := range []int{1, 2, 3, 5} {
			t.Run(fmt.Sprintf("%s/N=%d", test.fault, n), func(t *testing.T) {
				locktest.Run(t, n, func(w *locktest.World) {
					held := w.Lock()
					p := w.NewProcess()
					test.make(w, p)
					g := w.StartLock(p.NewMutex(locktest.Name, locktest.SteadyDelays))
					time.Sleep(500*time.Millisecond + 10*time.Microsecond)
					start := time.Now()
					w.Must(held.Unlock(w.Context()))
					<-g.Done
					w.Must(g.Err)
					if took := time.Since(start); took > test.most {
						w.Errorf("the handoff took %v, want at most %v", took, test.most)
					}
					w.Must(g.Unlock(w.Context()))
					time.Sleep(time.Second)
					w.WantNoKeys()
					w.WantNoQueues()
				})
			})
		}
	}
}

// The first client in the wait queues polls if only a minority of the nodes notifies it.
func TestHandoffWithNotificationsOfAMinority(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := w.Lock()
		p := w.NewProcess()
		p.Links[0].DropNotifications(true)
		p.Links[1].FailListen(protocol.ErrNoNotifications)
		p.Links[2].FailListen(protocol.ErrNoNotifications)
		g := w.StartLock(p.NewMutex(locktest.Name, locktest.SteadyDelays))
		time.Sleep(7*locktest.SteadyDelay + 10*time.Microsecond) // until just after a retry
		start := time.Now()
		w.Must(held.Unlock(w.Context()))
		<-g.Done
		if took := time.Since(start); took > 50*time.Millisecond {
			w.Errorf("the handoff took %v, want at most 50ms", took)
		}
	})
}

// If only one node notifies a waiting client, the client sends a request to all nodes a moment later.
func TestHandoffWithOneNotification(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		p := w.NewProcess()
		p.Links[1].DropNotifications(true)
		p.Links[2].DropNotifications(true)
		g := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(time.Second)
		w.WantDuration(time.Millisecond, func() {
			w.Must(held.Unlock(w.Context()))
			<-g.Done
		})
	})
}

// If the nodes send no notifications, the first client in the wait queue polls. The interval is a twentieth of the
// holder's time, but at least 1 ms and at most 50 ms. The second client polls four times less often.
func TestPolling(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		held := w.Lock(locktest.LongExpiry...)
		all := make([]*locktest.Waiter, 2)
		var mu sync.Mutex
		asked := make([][]time.Duration, 2) // guarded by mu
		start := time.Now()
		for i := range all {
			var pools []pool.Pool
			for k, node := range w.Nodes {
				pools = append(pools, locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
					mu.Lock()
					defer mu.Unlock()
					if k == 0 {
						asked[i] = append(asked[i], time.Since(start))
					}
					return node.Ask(ctx, req)
				}))
			}
			l := redlatch.New(pools...)
			all[i] = w.StartLock(l.NewMutex(locktest.Name, locktest.SteadyDelays))
		}
		time.Sleep(2100*time.Millisecond + time.Millisecond/2)
		mu.Lock()
		last := time.Duration(0)
		for _, at := range asked[0][2:] {
			least, most := max(last/20, time.Millisecond), min(max(last/20, time.Millisecond), 50*time.Millisecond)
			if step := at - last; step > most+time.Microsecond || step < min(least, most) && at%locktest.SteadyDelay != 0 {
				w.Errorf("at %v the first client asks after %v, want %v", at, step, most)
			}
			last = at
		}
		if first, second := len(asked[0]), len(asked[1]); second > first/3 || second < first/5 {
			w.Errorf("the first client asks %d times, and the second %d times", first, second)
		}
		mu.Unlock()
		w.Must(held.Unlock(w.Context()))
		for _, g := range all {
			<-g.Done
			w.Must(g.Unlock(w.Context()))
		}
		w.WantNoQueues()
	})
}
