package behavior_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// A queueingPool stands for a client whose commands wait for a connection in the order of their arrival.
type queueingPool struct {
	node        pool.Pool
	connections chan struct{}
}

const queueingRoundTrip = 20 * time.Millisecond

func (p *queueingPool) Bounded() bool    { return true }
func (p *queueingPool) Connections() int { return cap(p.connections) }

func (p *queueingPool) Ask(ctx context.Context, req pool.Request) (pool.Answer, error) {
	select {
	case p.connections <- struct{}{}:
	case <-ctx.Done():
		return pool.Answer{}, pool.NotSent(ctx.Err())
	case <-time.After(req.Timeout):
		return pool.Answer{}, pool.NotSent(pool.NoAnswer(req.Timeout))
	}
	time.Sleep(queueingRoundTrip)
	<-p.connections
	return p.node.Ask(context.WithoutCancel(ctx), req)
}

// callBriefly starts calls for free locks with the given pause between them, and returns how many have failed.
func callBriefly(w *locktest.World, n int, apart time.Duration) int32 {
	var calls sync.WaitGroup
	var failed atomic.Int32
	for i := range n {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(w.Context(), 300*time.Millisecond)
			defer cancel()
			if err := w.Locker.Do(ctx, fmt.Sprint("message:", i), func(context.Context) error { return nil }); err != nil {
				failed.Add(1)
			}
		})
		time.Sleep(apart)
	}
	calls.Wait()
	return failed.Load()
}

// The renewals need a third of the client's capacity, and the new calls more than the rest.
func TestManyLocksOutlastAPeakOfBriefCalls(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Locker = redlatch.New(&queueingPool{w.Nodes[0], make(chan struct{}, 2)})
		defer holdMany(w, 90)()
		if failed := callBriefly(w, 1200, 9*time.Millisecond); failed == 0 {
			t.Error("no call has failed, want a peak")
		}
	})
}

// Some renewals are always due, because they need more than the client's capacity.
func TestRenewalsDoNotProlongAPeak(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Locker = redlatch.New(&queueingPool{w.Nodes[0], make(chan struct{}, 2)})
		defer holdMany(w, 300)()
		callBriefly(w, 100, time.Millisecond)
		if failed := callBriefly(w, 60, 250*time.Millisecond); failed > 10 {
			t.Errorf("%d of 60 calls after the peak have failed, want at most 10", failed)
		}
	})
}
