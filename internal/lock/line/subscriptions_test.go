package line_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// A sharer is one of several pools over the same client.
type sharer struct{ *listener }

func (s *sharer) SharedClient() any { return s.listener }

// overClients returns a Locker with new pools over the given clients.
func overClients(clients ...*listener) *redlatch.Locker {
	var pools []pool.Pool
	for _, client := range clients {
		pools = append(pools, &sharer{client})
	}
	return redlatch.New(pools...)
}

// wantNotified releases the lock, and checks that the waiters acquire it in order and at once.
func wantNotified(w *locktest.World, holder *redlatch.Mutex, all []*locktest.Waiter) {
	w.Helper()
	for i, g := range all {
		w.Must(holder.Unlock(w.Context()))
		w.WantHolder(all[i:], 0)
		holder = g.Mutex
	}
	w.Must(holder.Unlock(w.Context()))
}

func TestLockersOverOneClientShareASubscription(t *testing.T) {
	for _, n := range []int{1, 3} {
		runListeners(t, n, func(w *locktest.World, clients []*listener) {
			held := w.Lock(locktest.LongExpiry...)
			var all []*locktest.Waiter
			for range 20 {
				all = append(all, w.StartLock(overClients(clients...).NewMutex(locktest.Name, locktest.LongExpiry...)))
				time.Sleep(2 * time.Millisecond)
			}
			wantNotified(w, held, all)
			for _, client := range clients {
				client.want(t, 1, 1)
			}
			time.Sleep(10 * time.Second) // no Locker is closed
			for _, client := range clients {
				client.want(t, 0, 1)
			}
		})
	}
}

// The clients have subscriptions with different inboxes before a Locker uses all of them.
func TestConfigurationsShareSubscriptions(t *testing.T) {
	runListeners(t, 3, func(w *locktest.World, clients []*listener) {
		held := w.Lock(locktest.LongExpiry...)
		synctest.Wait() // until the node outside the quorum has the key too
		for _, client := range clients {
			w.WantErr(overClients(client).NewMutex(locktest.Name, redlatch.WithMaxWait(100*time.Millisecond)).Lock(w.Context()), redlatch.ErrTaken)
		}
		var all []*locktest.Waiter
		for range 3 {
			all = append(all, w.StartLock(overClients(clients...).NewMutex(locktest.Name, locktest.LongExpiry...)))
			time.Sleep(2 * time.Millisecond)
		}
		wantNotified(w, held, all)
		for _, client := range clients {
			client.want(t, 1, 1)
		}
		w.WantNoQueues()
	})
}

// The Locker that has begun the subscription is closed first. The subscription ends with the last Locker.
func TestCloseLeavesTheSubscriptionToOtherLockers(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, clients []*listener) {
		clients[0].endDelay = time.Second
		held := w.Lock(locktest.LongExpiry...)
		first, second := overClients(clients...), overClients(clients...)
		closed := w.StartLock(first.NewMutex(locktest.Name, locktest.LongExpiry...))
		waiting := w.StartLock(second.NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(2 * time.Millisecond)
		for range 2 {
			w.Must(first.Close(context.Background()))
		}
		<-closed.Done
		w.WantErr(closed.Err, redlatch.ErrClosed)
		wantNotified(w, held, []*locktest.Waiter{waiting})
		clients[0].want(t, 1, 1)
		w.Must(second.Close(context.Background()))
		clients[0].want(t, 0, 1)
	})
}

func TestSubscriptionDoesNotKeepAnAbandonedLocker(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, clients []*listener) {
		held := w.Lock(locktest.LongExpiry...)
		waiting := w.StartLock(w.NewMutex(locktest.LongExpiry...))
		p := &sharer{clients[0]}
		abandoned := weak.Make(p)
		w.WantErr(redlatch.New(p).NewMutex(locktest.Name, redlatch.WithMaxWait(100*time.Millisecond)).Lock(w.Context()), redlatch.ErrTaken)
		time.Sleep(time.Minute)
		for range 10 {
			runtime.GC()
		}
		if abandoned.Value() != nil {
			t.Error("the pool of the abandoned Locker is still reachable")
		}
		wantNotified(w, held, []*locktest.Waiter{waiting})
	})
}

// One request after each new subscription tests the inbox.
func TestEachSubscriptionIsTestedOnce(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, clients []*listener) {
		held := w.Lock(locktest.LongExpiry...)
		waiting := w.StartLock(w.NewMutex())
		for range 2 {
			time.Sleep(2 * time.Second)
			tests := 0
			for _, req := range clients[0].takeSent() {
				if req.TestInbox {
					tests++
				}
			}
			if tests != 1 {
				t.Errorf("%d requests have tested the inbox, want 1", tests)
			}
			clients[0].endAll(nil)
		}
		w.Must(held.Unlock(w.Context()))
		<-waiting.Done
	})
}
