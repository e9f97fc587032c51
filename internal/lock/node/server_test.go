package node_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// For ten seconds, a program locks 100 times a second while its last node hangs.
func TestNewLockersAddNoWorkForAHungNode(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		peak := func(perRequest bool) (peak int) {
			locktest.Run(t, nodes, func(w *locktest.World) {
				hung := &client{Pool: w.Faulty[nodes-1], size: 1 << 20}
				pools := append(w.Pools(w.All()[:nodes-1]...), hung)
				w.Faulty[nodes-1].Hang()
				l := redlatch.New(pools...)
				var calls sync.WaitGroup
				for i := range 1000 {
					if perRequest {
						l = redlatch.New(pools...)
					}
					m := l.NewMutex(fmt.Sprint(i))
					calls.Go(func() {
						if m.TryLock(w.Context()) == nil {
							w.Must(m.Unlock(w.Context()))
						}
					})
					time.Sleep(10*time.Millisecond + time.Microsecond)
				}
				calls.Wait()
				hung.mu.Lock()
				defer hung.mu.Unlock()
				peak = hung.peak
			})
			return peak
		}
		if one, many := peak(false), peak(true); many > one+one/10 {
			t.Errorf("%d nodes: got %d busy connections with a Locker for each request, and %d with one Locker", nodes, many, one)
		}
	}
}

func TestCloseWaitsOnlyForItsOwnReleases(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.Lock()
		synctest.Wait()
		w.Faulty[2].Hang()
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)

		other := redlatch.New(w.Pools(0, 1, 2)...)
		w.Must(other.Do(w.Context(), "other", sleep(0)))
		w.WantDuration(0, func() { w.Must(other.Close(w.Context())) })

		ctx, cancel := context.WithTimeout(w.Context(), 3*time.Second)
		defer cancel()
		w.WantErr(w.Locker.Close(ctx), context.DeadlineExceeded)
		w.Faulty[2].Resume()
		w.Must(w.Locker.Close(w.Context()))
		w.Take(2)
	})
}

func TestCloseReturnsWhenItsOwnReleaseIsConfirmed(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		start := time.Now()
		refusedFor := map[string]time.Duration{"long": 5 * time.Second, "short": 10 * time.Millisecond}
		p := locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if req.Op == protocol.Release && time.Since(start) < refusedFor[req.Name] {
				return protocol.Answer{}, pool.ErrNotSent
			}
			return w.Nodes[0].Ask(ctx, req)
		})
		lockers := map[string]*redlatch.Locker{"long": redlatch.New(&p), "short": redlatch.New(&p)}
		for name, l := range lockers {
			m := l.NewMutex(name)
			w.Must(m.Lock(w.Context()))
			w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotReleased)
		}
		for _, name := range []string{"short", "long"} {
			w.Must(lockers[name].Close(w.Context()))
			if took := time.Since(start); took < refusedFor[name] || took > refusedFor[name]+time.Second {
				w.Errorf("Close returned after %v, want a little more than %v", took, refusedFor[name])
			}
		}
	})
}

func TestPendingReleaseSparesTheLockOfAnotherLocker(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		sameValue := locktest.WithGenValueFunc(func() (string, error) { return "value", nil })
		m := w.Lock(sameValue)
		w.Faulty[0].Refuse(pool.ErrNotSent)
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotReleased)
		w.Evict(w.All()...)
		w.Faulty[0].Refuse(nil)
		next := redlatch.New(w.Pools(0)...).NewMutex(locktest.Name, sameValue)
		w.Must(next.TryLock(w.Context()))
		time.Sleep(2 * time.Second)
		w.Must(locktest.Valid(next))
	})
}

func TestShortTimeoutDoesNotKeepANodeFromOtherLockers(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		w.Faulty[1].Delay(0, 20*time.Millisecond)
		w.WantErr(w.NewMutex(redlatch.WithNodeTimeout(time.Millisecond)).TryLock(w.Context()), redlatch.ErrNoQuorum)
		other := redlatch.New(w.Pools(0, 1)...)
		w.Must(other.Do(w.Context(), "other", sleep(0), redlatch.WithNodeTimeout(time.Second), redlatch.WithMaxWait(time.Second)))
	})
}

func TestNewLockerRetriesARefusalOfAServerThatHasWorked(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Must(w.Lock().Unlock(w.Context()))
		w.Faulty[0].Refuse(protocol.NotSent(&pool.ServerError{Message: "WRONGPASS invalid username-password pair"}))
		time.AfterFunc(time.Second, func() { w.Faulty[0].Refuse(nil) })
		w.Must(redlatch.New(w.Pools(0)...).NewMutex(locktest.Name).Lock(w.Context()))
	})
}

func TestClientIsCollectedAfterAnOutage(t *testing.T) {
	var client weak.Pointer[protocoltest.Faulty]
	bubble.Test(t, func(t *testing.T) {
		faulty := protocoltest.Wrap(memory.New())
		client = weak.Make(faulty)
		faulty.Hang()
		l := redlatch.New(faulty, memory.New(), memory.New())
		if err := l.Do(context.WithValue(t.Context(), t, faulty), locktest.Name, sleep(time.Second)); err != nil {
			t.Error(err)
		}
		faulty.Resume()
		time.Sleep(time.Hour)
	})
	for range 10 {
		runtime.GC()
	}
	if client.Value() != nil {
		t.Error("the client is still reachable")
	}
}
