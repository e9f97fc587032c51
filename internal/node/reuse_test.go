package node_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

var constantValue = locktest.WithGenValueFunc(func() (string, error) { return "constant", nil })

// losesFirstAcquire returns a pool that loses the first acquire, and sends all other requests to the given node.
func losesFirstAcquire(node pool.Pool) pool.Pool {
	var lost atomic.Bool
	return locktest.BoundedFunc(func(ctx context.Context, req pool.Request) (pool.Answer, error) {
		if req.Op == pool.Acquire && lost.CompareAndSwap(false, true) {
			return pool.Answer{}, pool.ErrClosed
		}
		return node.Ask(ctx, req)
	})
}

// A mutex that always uses the same value tries to acquire a lock that it already holds. This attempt fails, but the
// mutex still holds the lock.
func TestRefusedTryKeepsTheLockOfTheSameValue(t *testing.T) {
	for driver, run := range locktest.Drivers {
		for _, n := range locktest.Sizes {
			t.Run(fmt.Sprintf("%s N=%d", driver, n), func(t *testing.T) {
				run(t, n, func(w *locktest.World) {
					m := w.Lock(constantValue)
					synctest.Wait()
					w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
					w.Must(m.Extend(w.Context()))
					w.Must(m.Unlock(w.Context()))
					w.WantNoKeys()

					w.Lock(constantValue)
					synctest.Wait()
					m = w.NewMutex(constantValue, redlatch.WithValue("constant"))
					w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
					w.Must(m.Extend(w.Context()))
					w.Must(m.Unlock(w.Context()))
					w.WantNoKeys()
				})
			})
		}
	}
}

// A client acquires a lock with a value whose earlier release is still pending. The pending release must not delete the
// new key.
func TestPendingReleaseKeepsALaterLock(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var pools []pool.Pool
		for _, node := range w.Nodes {
			pools = append(pools, losesFirstAcquire(node))
		}
		m := redlatch.New(pools...).NewMutex(locktest.Name, constantValue)
		w.Must(m.Lock(w.Context()))
		for range 10 {
			time.Sleep(time.Second / 5)
			for i, node := range w.Nodes {
				if got := node.Keys()[locktest.Name]; got != "constant" {
					w.Fatalf("node %d has the key %q, want constant", i, got)
				}
			}
		}
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
		w.Must(m.TryLock(w.Context()))
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

// While a client acquires or holds a lock, pending releases of the same value are suspended. They resume when the
// acquire fails or the lock is released.
func TestPendingReleaseResumesAfterALaterLock(t *testing.T) {
	late := func(w *locktest.World) {
		a, err := w.Nodes[0].Ask(context.Background(), pool.Request{Op: pool.Acquire, Name: locktest.Name, Value: "constant", Expiry: locktest.Expiry})
		if err != nil || a.State != pool.Yes {
			w.Fatal(a, err)
		}
	}
	t.Run("failed", func(t *testing.T) {
		locktest.Run(t, 1, func(w *locktest.World) {
			l := redlatch.New(losesFirstAcquire(w.Nodes[0]))
			w.WantErr(l.NewMutex(locktest.Name, constantValue).TryLock(w.Context()), pool.ErrClosed)
			synctest.Wait() // waits until the node has answered the release
			w.Take(0)
			w.WantErr(l.NewMutex(locktest.Name, constantValue).TryLock(w.Context()), redlatch.ErrTaken)
			w.Nodes[0].Clear()
			late(w)
			time.Sleep(2 * time.Second)
			w.WantNoKeys()
		})
	})
	t.Run("refused", func(t *testing.T) {
		locktest.Run(t, 1, func(w *locktest.World) {
			tries := 0
			l := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req pool.Request) (pool.Answer, error) {
				if req.Op != pool.Acquire {
					return w.Nodes[0].Ask(ctx, req)
				}
				if tries++; tries == 1 {
					return pool.Answer{}, pool.ErrClosed
				}
				return pool.Answer{}, &pool.ServerError{Message: "LOADING"}
			}))
			w.WantErr(l.NewMutex(locktest.Name, constantValue).TryLock(w.Context()), pool.ErrClosed)
			synctest.Wait() // waits until the node has answered the release
			w.WantErr(l.NewMutex(locktest.Name, constantValue).TryLock(w.Context()), redlatch.ErrNoQuorum)
			time.Sleep(100 * time.Millisecond)
			late(w)
			time.Sleep(2 * time.Second)
			w.WantNoKeys()
		})
	})
	t.Run("unlocked", func(t *testing.T) {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := redlatch.New(losesFirstAcquire(w.Nodes[0])).NewMutex(locktest.Name, constantValue)
			w.Must(m.Lock(w.Context()))
			w.Must(m.Unlock(w.Context()))
			late(w)
			time.Sleep(2 * time.Second)
			w.WantNoKeys()
		})
	})
}

// If several acquires with the same value fail, one pending release is enough for all of them.
func TestPendingReleasesOfOneValueAreMerged(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Faulty[0].Hang()
		var tries sync.WaitGroup
		for i := range 10 {
			tries.Go(func() {
				time.Sleep(time.Duration(i) * 90 * time.Millisecond)
				if err := w.NewMutex(constantValue).TryLock(w.Context()); err == nil {
					w.Error("TryLock has succeeded, although the node does not respond")
				}
			})
		}
		tries.Wait()
		w.Faulty[0].ClearRequests()
		w.Faulty[0].Resume()
		time.Sleep(time.Minute)
		w.WantNoKeys()
		if got := len(w.Faulty[0].Requests()); got < 3 || got > 4 {
			w.Errorf("the node received %d requests, want three releases that find no key, and perhaps one that does", got)
		}
	})
}

// An acquire fails while a release of the same value is under way, because the node could run the two requests in any
// order.
func TestAcquireFailsDuringAReleaseOfItsValue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := redlatch.New(losesFirstAcquire(w.Faulty[0]))
		w.Faulty[0].Delay(50*time.Millisecond, 0)
		w.WantErr(l.NewMutex(locktest.Name, constantValue).TryLock(w.Context()), pool.ErrClosed)
		synctest.Wait() // until its release is under way
		w.Faulty[0].Delay(0, 0)
		m := l.NewMutex(locktest.Name, constantValue)
		w.WantErr(m.TryLock(w.Context()), pool.ErrNotSent)
		time.Sleep(60 * time.Millisecond)
		w.Must(m.TryLock(w.Context()))
		time.Sleep(time.Second)
		w.WantKeys("constant")
		w.Must(m.Unlock(w.Context()))
	})
}

// A client fails to acquire a lock, and tries again with the same value. Each node receives the release of the first
// attempt before the second acquire, even if the node answers slowly.
func TestAcquireFollowsTheReleaseOfItsValue(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.NewMutex(constantValue)
		w.Take(1, 2)
		w.Faulty[0].Delay(0, 100*time.Millisecond)
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
		w.Faulty[0].Delay(0, 0)
		w.Nodes[1].Clear()
		w.Nodes[2].Clear()
		w.Must(m.TryLock(w.Context()))
		time.Sleep(time.Second)
		w.WantKeys("constant", "constant", "constant")
	})
}
