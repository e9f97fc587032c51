package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A queueingClient has two connections, and serves 25 requests a second in their order.
type queueingClient struct {
	pool.Pool
	connections chan struct{}
	wrapped     bool         // errors do not show that nothing was sent
	left        atomic.Int32 // the commands that have left the queue
}

func (c *queueingClient) Bounded() bool         { return true }
func (c *queueingClient) Traits() traits.Traits { return traits.Traits{HasQueue: true} }
func (c *queueingClient) Connections() int      { return cap(c.connections) }

func (c *queueingClient) Ask(ctx context.Context, req protocol.Request) (a protocol.Answer, err error) {
	var leave <-chan time.Time
	if limit, ok := scope.QueueLimit(ctx); ok {
		leave = time.After(limit)
	}
	select {
	case c.connections <- struct{}{}:
		c.use()
		if scope.IsAwaited(ctx) {
			ctx = context.WithoutCancel(ctx)
		}
		return c.Pool.Ask(ctx, req)
	case <-leave:
		c.left.Add(1)
		err = scope.ErrLeftQueue
	case <-ctx.Done():
		err = ctx.Err()
	case <-time.After(req.Timeout):
		err = protocol.NoAnswer(req.Timeout)
	}
	if c.wrapped {
		return a, err
	}
	return a, protocol.NotSent(err)
}

func (c *queueingClient) use() {
	time.Sleep(80 * time.Millisecond)
	<-c.connections
}

// get stands for a command of the program, and returns its duration.
func (c *queueingClient) get() time.Duration {
	start := time.Now()
	c.connections <- struct{}{}
	c.use()
	return time.Since(start)
}

// withQueueingClient calls f with a plain client and with a wrapped one.
func withQueueingClient(t *testing.T, f func(*locktest.World, *queueingClient)) {
	for _, wrapped := range []bool{false, true} {
		t.Run(fmt.Sprint("wrapped=", wrapped), func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				c := &queueingClient{Pool: w.Nodes[0], connections: make(chan struct{}, 2), wrapped: wrapped}
				w.Locker = redlatch.New(c)
				f(w, c)
			})
		})
	}
}

// burst locks so many different names at once, and returns how many calls have failed.
func burst(w *locktest.World, calls int, option redlatch.Option) int64 {
	var all sync.WaitGroup
	var failed atomic.Int64
	for i := range calls {
		time.Sleep(time.Microsecond) // so that the calls reach the client in the order in which the node has counted them
		all.Go(func() {
			err := locktest.Do(w.Context(), w.Locker, fmt.Sprint(i), sleep(time.Millisecond), option)
			if err == nil {
				return
			}
			failed.Add(1)
			if !errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, context.Canceled) {
				w.Errorf("got %v, want ErrNoAnswer without a cancellation", err)
			}
		})
	}
	all.Wait()
	return failed.Load()
}

func TestPeakDelaysNeitherHoldersNorTheProgram(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Minute} {
		withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
			var all sync.WaitGroup
			defer all.Wait()
			all.Go(func() { w.Must(w.Locker.Do(w.Context(), locktest.Name, sleep(12*time.Second))) })
			time.Sleep(time.Second)
			all.Go(func() {
				if failed := burst(w, 120, redlatch.WithMaxWait(wait)); wait > 0 && failed > 0 {
					w.Errorf("%d waiting calls have failed", failed)
				}
			})
			for range 20 {
				if took := c.get(); took > time.Second {
					w.Errorf("with a wait of %v: a command of the program took %v", wait, took)
				}
			}
		})
	}
}

func TestSmallBurstOfSingleTriesSucceeds(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, _ *queueingClient) {
		if failed := burst(w, 22, redlatch.WithNoWait()); failed > 0 {
			w.Errorf("%d calls have failed", failed)
		}
	})
}

func TestFewTriesKeepTheirPlaceBehindTheProgram(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
		var readers sync.WaitGroup
		defer readers.Wait()
		for range 25 {
			readers.Go(func() {
				for range 10 {
					c.get()
				}
			})
		}
		time.Sleep(time.Second)
		if failed := burst(w, 2, redlatch.WithNoWait()); failed > 0 {
			w.Errorf("%d calls have failed", failed)
		}
	})
}

// With this expiry, redsync waits for 3 s, and serves all calls.
func TestTriesWithLittleTimeWaitAsInRedsync(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, _ *queueingClient) {
		w.Locker = w.Locker.With(redlatch.WithExpiry(time.Minute))
		if failed := burst(w, 70, redlatch.WithNoWait()); failed > 0 {
			w.Errorf("%d calls have failed", failed)
		}
	})
}

func TestTriesWithoutAConnectionOutlastAStall(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
		for range cap(c.connections) {
			c.connections <- struct{}{}
			time.AfterFunc(2*time.Second, c.use)
		}
		w.Locker = w.Locker.With(redlatch.WithExpiry(4 * time.Second))
		if failed := burst(w, 4, redlatch.WithNoWait()); failed > 0 {
			w.Errorf("%d calls have failed", failed)
		}
	})
}

// A circuit breaker counts each cancellation as a failure. With this expiry, redsync cancels a try after 3 s.
func TestPatientTriesKeepTheirPlaceAsInRedsync(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
		failed := burst(w, 70, redlatch.WithExpiry(time.Minute))
		if left := c.left.Load(); failed > 0 || left > 0 {
			w.Errorf("%d calls have failed, and %d tries have left the queue, want none", failed, left)
		}
	})
}

func TestSmallBurstWithRecurringValuesSucceeds(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, _ *queueingClient) {
		w.Locker = w.Locker.With(locktest.WithOneValue())
		if failed := burst(w, 22, redlatch.WithNoWait()); failed > 0 {
			w.Errorf("%d calls have failed", failed)
		}
	})
}

func TestPeakWithRecurringValuesDelaysNeitherHoldersNorTheProgram(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
		native := w.Locker
		w.Locker = w.Locker.With(locktest.WithOneValue())
		var all sync.WaitGroup
		defer all.Wait()
		all.Go(func() { w.Must(native.Do(w.Context(), locktest.Name, sleep(12*time.Second))) })
		time.Sleep(time.Second)
		all.Go(func() { burst(w, 120, redlatch.WithNoWait()) })
		for range 20 {
			w.WantWithin(time.Second, func() { c.get() })
		}
	})
}

// The program occupies all connections for some seconds, just after the node has granted an abandoned try.
func TestReleaseOfAnAbandonedTryOutlastsAPeak(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
		var all sync.WaitGroup
		ctx, cancel := context.WithTimeout(w.Context(), 10*time.Millisecond)
		defer cancel()
		m := w.NewMutex(locktest.WithOneValue(), redlatch.WithExpiry(time.Hour))
		w.WantErr(m.Lock(ctx), context.DeadlineExceeded)
		for range 100 {
			all.Go(func() { c.get() })
		}
		time.Sleep(time.Millisecond)
		for i := range 3 { // these requests keep their places, so the release must yield
			all.Go(func() { w.Locker.NewMutex(fmt.Sprint(i), redlatch.WithValue("holder")).Unlock(w.Context()) })
		}
		all.Wait()
		time.Sleep(2 * time.Second)
		w.WantNoKeys()
	})
}

func TestAbandonedTryWithARecurringValueLeavesTheQueue(t *testing.T) {
	withQueueingClient(t, func(w *locktest.World, c *queueingClient) {
		c.Pool = w.Faulty[0]
		for range 4 {
			go c.get()
		}
		time.Sleep(time.Millisecond)
		ctx, cancel := context.WithTimeout(w.Context(), 50*time.Millisecond)
		defer cancel()
		w.WantErr(w.NewMutex(locktest.WithOneValue()).Lock(ctx), context.DeadlineExceeded)
		time.Sleep(time.Second)
		if sent := w.TakeSent(0); slices.Contains(sent, protocol.Acquire) {
			w.Errorf("the node has received %v, want no acquire", sent)
		}
	})
}
