package line_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A withholder is a node that withholds its answers to the requests that join the wait queue of the lock.
type withholder struct {
	*listener
	joined func()        // called when the node has run such a request
	answer chan struct{} // closed when the node may answer
}

func (n *withholder) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	a, err := n.listener.Ask(ctx, req)
	if req.Name == locktest.Name && req.Wait {
		n.joined()
		<-n.answer
	}
	return a, err
}

// A node can hand the lock to a waiter as soon as it has run the waiter's request, so the notification can overtake the
// answer. A waiter that subscribed only after the answer would miss that notification.
func TestWaiterSubscribesBeforeItAsks(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var queued sync.WaitGroup
		answer := make(chan struct{})
		var pools []pool.Pool
		for _, node := range w.Nodes {
			queued.Add(1)
			pools = append(pools, &withholder{&listener{Node: node}, sync.OnceFunc(queued.Done), answer})
		}
		p := &locktest.Process{Locker: redlatch.New(pools...)}
		w.FindQueues(p)
		// A wait for another lock keeps the subscriptions open. Otherwise their beginning would wake the waiter in any case.
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		w.StartLockContext(ctx, p.NewMutex("another"))

		held := w.Lock(locktest.LongExpiry...)
		g := w.StartLock(p.NewMutex(locktest.Name, locktest.LongExpiry...))
		queued.Wait()
		w.Must(held.Unlock(w.Context()))
		synctest.Wait() // until the notifications have arrived

		start := time.Now()
		close(answer)
		<-g.Done
		w.Must(g.Err)
		if late := time.Since(start); late != 0 {
			w.Errorf("the waiter acquired the lock %v after the answer, want at once: it has missed the notification "+
				"that overtook the answer, so it did not subscribe before it asked", late)
		}
		w.Must(g.Unlock(w.Context()))
	})
}
