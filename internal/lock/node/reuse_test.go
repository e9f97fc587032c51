package node_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

var constantValue = locktest.WithGenValueFunc(func() (string, error) { return "constant", nil })

// losesFirstAcquire returns a pool that loses the first acquire, and sends all other requests to the given node.
func losesFirstAcquire(node pool.Pool) pool.Pool {
	var lost atomic.Bool
	return locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
		if req.Op == protocol.Acquire && lost.CompareAndSwap(false, true) {
			return protocol.Answer{}, pool.ErrClosed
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

// The first try of a call has no answer, and a later try with the same value succeeds. No release of the first try must
// delete the new key.
func TestLostTryKeepsALaterLock(t *testing.T) {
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

// A client fails to acquire a lock, and tries again with the same value. Each node receives the release of the first
// attempt before the second acquire, even if the node answers slowly.
func TestAcquireFollowsTheReleaseOfItsValue(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		m := w.NewMutex(constantValue)
		w.Take(1, 2)
		w.Faulty[0].Delay(0, 100*time.Millisecond)
		w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
		w.Faulty[0].Delay(0, 0)
		w.Evict(1, 2)
		w.Must(m.TryLock(w.Context()))
		time.Sleep(time.Second)
		w.WantKeys("constant", "constant", "constant")
	})
}
