package behavior_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// eachQueue runs f for the wait queue of a plain lock, and for that of permits. The function giveUp makes a call that
// joins the queue, and fails after 10 ms. Five seconds after f has returned, the queues must be empty.
func eachQueue(t *testing.T, sizes []int, f func(w *locktest.World, giveUp func())) {
	for name, permits := range map[string]int{"plain": 1, "permits": 2} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, sizes, func(w *locktest.World) {
				held := holdPermits(w, w.NewProcess().Locker, permits)
				defer releaseAll(w, held)
				f(w, func() {
					ctx, cancel := context.WithTimeout(w.Context(), 10*time.Millisecond)
					defer cancel()
					w.WantErr(w.Locker.Do(ctx, locktest.Name, nothing, redlatch.WithPermits(permits)), context.DeadlineExceeded)
				})
				time.Sleep(5 * time.Second)
				w.WantNoQueues()
			})
		})
	}
}

// An intercepted pool calls a function before each request.
type intercepted struct {
	*protocoltest.Faulty
	before func(ctx context.Context, req protocol.Request)
}

func (p *intercepted) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	p.before(ctx, req)
	return p.Faulty.Ask(ctx, req)
}

// interceptLast replaces the Locker of w by one whose last pool is intercepted.
func interceptLast(w *locktest.World, before func(ctx context.Context, req protocol.Request)) {
	pools := w.Pools(w.All()...)
	last := len(pools) - 1
	pools[last] = &intercepted{w.Faulty[last], before}
	w.Locker = redlatch.New(pools...)
}

func joinsQueue(req protocol.Request) bool {
	return req.Wait || (req.Permits != nil && !req.Permits.Leave)
}

// go-redis reads further context values while it opens its first connection.
func TestCallLeavesTheQueueOfAServerThatConnectsLate(t *testing.T) {
	eachQueue(t, []int{3}, func(w *locktest.World, giveUp func()) {
		var connected atomic.Bool
		interceptLast(w, func(ctx context.Context, _ protocol.Request) {
			if !connected.Swap(true) {
				time.Sleep(100 * time.Millisecond)
				ctx.Value(spanKey{})
			}
		})
		giveUp()
	})
}

func TestCallLeavesTheQueueOfASlowServer(t *testing.T) {
	for _, delay := range []time.Duration{150 * time.Millisecond, 300 * time.Millisecond, 600 * time.Millisecond} {
		t.Run(delay.String(), func(t *testing.T) {
			eachQueue(t, []int{1, 3}, func(w *locktest.World, giveUp func()) {
				w.Faulty[0].Delay(0, delay)
				giveUp()
			})
		})
	}
}

// The request that joins the queue travels on a slower connection than the request that leaves the queue.
func TestCallLeavesAQueueThatItJoinsLate(t *testing.T) {
	eachQueue(t, []int{1, 3}, func(w *locktest.World, giveUp func()) {
		link, delay := w.Faulty[len(w.Faulty)-1], 100*time.Millisecond
		if len(w.Faulty) > 1 { // only then does the request to leave wait for the timeout of the earlier request
			delay += locktest.NodeTimeout
		}
		var joins atomic.Int64
		interceptLast(w, func(_ context.Context, req protocol.Request) {
			link.Delay(0, 0)
			if joinsQueue(req) && joins.Add(1) == 2 {
				link.Delay(delay, 0)
			}
		})
		giveUp()
	})
}

// In a traffic peak, calls skip a server that has many requests under way. The request to join may be among them.
func TestCallLeavesTheQueueOfASkippedServer(t *testing.T) {
	for _, joinTakes := range []time.Duration{0, 370 * time.Millisecond} {
		eachQueue(t, []int{3}, func(w *locktest.World, giveUp func()) {
			interceptLast(w, func(_ context.Context, req protocol.Request) {
				switch {
				case req.Name != locktest.Name:
					time.Sleep(300 * time.Millisecond)
				case joinsQueue(req):
					time.Sleep(joinTakes)
				}
			})
			var peak sync.WaitGroup
			for _, name := range "abcdefghij" {
				peak.Go(func() {
					time.Sleep(3 * time.Millisecond)
					w.Must(w.Locker.Do(w.Context(), string(name), nothing))
				})
			}
			giveUp()
			peak.Wait()
		})
	}
}

func TestCallHasLeftTheQueueOfADistantServerWhenItReturns(t *testing.T) {
	eachQueue(t, []int{3}, func(w *locktest.World, giveUp func()) {
		w.Faulty[0].Delay(time.Millisecond, time.Millisecond)
		giveUp()
		w.WantNoQueues()
	})
}

func TestRefusalOfAPermitDoesNotWaitForADistantServer(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		held := holdPermits(w, w.Locker, 2)
		defer releaseAll(w, held)
		w.Faulty[0].Delay(35*time.Millisecond, 35*time.Millisecond)
		w.WantDuration(0, func() {
			w.WantErr(w.Locker.Do(w.Context(), locktest.Name, nothing, redlatch.WithPermits(2), redlatch.WithNoWait()), redlatch.ErrTaken)
		})
		time.Sleep(time.Second)
		w.WantNoQueues()
	})
}
