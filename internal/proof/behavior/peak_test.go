package behavior_test

import (
	"context"
	"fmt"
	"sync"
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

// The renewals need a third of the client's capacity, and the new calls more than the rest.
func TestManyLocksOutlastAPeakOfBriefCalls(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		client := &queueingPool{w.Nodes[0], make(chan struct{}, 2)}
		w.Locker = redlatch.New(client)
		defer holdMany(w, 90)()
		var calls sync.WaitGroup
		for i := range 1200 {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(w.Context(), 300*time.Millisecond)
				defer cancel()
				_ = w.Locker.Do(ctx, fmt.Sprint("message:", i), func(context.Context) error { return nil }) // most calls fail
			})
			time.Sleep(9 * time.Millisecond)
		}
		calls.Wait()
	})
}
