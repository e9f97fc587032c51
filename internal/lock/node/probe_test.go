package node_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A client has a limited number of connections, and uses the dead ones first. It closes a connection after an error.
type client struct {
	pool.Pool
	size int

	mu                     sync.Mutex
	dead, idle, busy, peak int
}

func (c *client) Bounded() bool    { return true }
func (c *client) Connections() int { return c.size }

func (c *client) Idle() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead + c.idle
}

// mostBusy returns how many connections have been busy at a time.
func (c *client) mostBusy() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peak
}

// drop leaves the client with n idle connections, which are all dead.
func (c *client) drop(n int) {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead, c.idle = min(n, c.size-c.busy), 0
}

func (c *client) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ask := c.Pool.Ask
	switch {
	case c.dead > 0:
		c.dead, ask = c.dead-1, vanish
	case c.idle > 0:
		c.idle--
	case c.busy == c.size:
		return protocol.Answer{}, protocol.NotSent(errors.New("connection pool exhausted"))
	}
	c.busy++
	c.peak = max(c.peak, c.busy)
	c.mu.Unlock()
	a, err := ask(ctx, req)
	c.mu.Lock()
	if c.busy--; err == nil {
		c.idle++
	}
	return a, err
}

func vanish(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	select {
	case <-ctx.Done():
		return protocol.Answer{}, ctx.Err()
	case <-time.After(req.Timeout):
		return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
	}
}

// The connections die before the acquire, before a renewal, and before the request that retains the lock.
func TestDeadIdleConnections(t *testing.T) {
	for _, test := range []struct{ size, dead int }{{1, 1}, {2, 2}, {5, 5}, {20, 20}, {40, 20}, {80, 80}, {1000, 300}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				var pools []pool.Pool
				for _, faulty := range w.Faulty {
					pools = append(pools, &client{Pool: faulty, size: test.size})
				}
				drop := func() {
					for _, p := range pools {
						p.(*client).drop(test.dead)
					}
				}
				drop()
				w.Must(redlatch.New(pools...).Do(w.Context(), locktest.Name, func(ctx context.Context) error {
					time.Sleep(time.Minute)
					drop()
					defer drop()
					return sleep(time.Minute + time.Second)(ctx)
				}, redlatch.WithNoWait(), redlatch.WithMinHold(time.Hour)))
				time.Sleep(time.Minute)
				w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken)
			})
		})
	}
}

func TestRenewalsOccupyAllDeadConnections(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		c := &client{Pool: w.Faulty[0], size: 10}
		l := redlatch.New(c).With(locktest.Unrenewed)
		var holders sync.WaitGroup
		for i := range 100 {
			holders.Go(func() { w.Must(l.Do(w.Context(), fmt.Sprint(i), sleep(10*time.Second))) })
			time.Sleep(time.Millisecond)
		}
		c.drop(10)
		holders.Wait()
	})
}

// A batcher is a client whose connections do not limit the renewals. Its requests wait for a connection.
type batcher struct {
	*client
	slots chan struct{}
}

func (b batcher) Connections() int { return 0 }
func (b batcher) PoolSize() int    { return b.size }

func (b batcher) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	start := time.Now()
	select {
	case b.slots <- struct{}{}:
		defer func() { <-b.slots }()
	case <-ctx.Done():
		return protocol.Answer{}, protocol.NotSent(ctx.Err())
	case <-time.After(req.Timeout):
		return protocol.Answer{}, protocol.NotSent(protocol.NoAnswer(req.Timeout))
	}
	req.Timeout = max(req.Timeout-time.Since(start), 1)
	return b.client.Ask(ctx, req)
}

// A single free connection would be too slow for so many renewals.
func TestRenewalsFreeHalfOfTheDeadConnections(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		c := &client{Pool: w.Faulty[0], size: 10}
		l := redlatch.New(batcher{c, make(chan struct{}, c.size)})
		var holders sync.WaitGroup
		for i := range 200 {
			holders.Go(func() { w.Must(l.Do(w.Context(), fmt.Sprint(i), sleep(10*time.Second))) })
			time.Sleep(time.Millisecond)
		}
		w.Faulty[0].Delay(15*time.Millisecond, 15*time.Millisecond)
		c.drop(10)
		holders.Wait()
	})
}

func TestProbesLeaveConnectionsToTheProgram(t *testing.T) {
	for _, test := range []struct {
		idle, calls, most int
		stall             time.Duration
	}{
		{0, 1, 2, 710 * time.Millisecond},
		{0, 20, 24, 2900 * time.Millisecond},
		{40, 1, 21, 2900 * time.Millisecond},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			c := &client{Pool: w.Faulty[0], size: 40, idle: test.idle}
			l := redlatch.New(c).With(locktest.Unrenewed)
			stall(w, test.stall)
			var calls sync.WaitGroup
			for i := range test.calls {
				calls.Go(func() { w.Must(l.NewMutex(fmt.Sprint(i)).TryLock(w.Context())) })
			}
			calls.Wait()
			synctest.Wait()
			if peak := c.mostBusy(); peak > test.most {
				w.Errorf("%+v: %d connections were busy", test, peak)
			}
		})
	}
}

// One call is under way when the node stalls. The other calls begin when the node is being probed.
func TestProbesDoNotExhaustASmallPool(t *testing.T) {
	for _, calls := range []int{1, 4} {
		locktest.Run(t, 1, func(w *locktest.World) {
			c := &client{Pool: w.Faulty[0], size: 4, idle: 4}
			l := redlatch.New(c).With(locktest.Unrenewed)
			stall(w, 2500*time.Millisecond)
			var all sync.WaitGroup
			for i := range calls {
				all.Go(func() { w.Must(l.NewMutex(fmt.Sprint(i)).TryLock(w.Context())) })
				time.Sleep(710 * time.Millisecond)
			}
			all.Wait()
			synctest.Wait()
			if peak := c.mostBusy(); peak > calls+1 {
				w.Errorf("%d connections were busy for %d calls", peak, calls)
			}
		})
	}
}

func TestExhaustedPoolOfAHealthyNodeFailsAtOnce(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := redlatch.New(&client{Pool: w.Faulty[0], size: 4, busy: 4}).NewMutex(locktest.Name)
		w.WantDuration(0, func() { w.WantErr(m.TryLock(w.Context()), redlatch.ErrNoQuorum) })
	})
}

// While the client has free connections, a slow request keeps its connection until the answer arrives.
func TestUncrowdedExtendIsSentOnce(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := redlatch.New(&client{Pool: w.Faulty[0], size: 10}).NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		stall(w, 2*time.Second)
		w.Must(m.Extend(w.Context()))
		if got := takeChanges(w); len(got) != 2 {
			w.Errorf("the node received %v, want one acquire and one extension", got)
		}
	})
}

// The client closes a connection whose request has timed out.
func TestStallClosesNoConnection(t *testing.T) {
	for _, idle := range []int{1, 25} {
		locktest.Run(t, 1, func(w *locktest.World) {
			c := &client{Pool: w.Faulty[0], size: 40, idle: idle}
			stall(w, 2900*time.Millisecond)
			w.Must(redlatch.New(c).With(locktest.Unrenewed).NewMutex(locktest.Name).TryLock(w.Context()))
			synctest.Wait()
			if got := c.Idle(); got < idle || got > idle+4 {
				w.Errorf("the client has %d connections, want its %d and at most four more", got, idle)
			}
		})
	}
}

// 1,000 calls a second wait for a stall of two seconds.
func TestStallOpensFewConnections(t *testing.T) {
	// The race detector can crash if two threads run timers of one bubble: https://go.dev/issue/78156.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	locktest.Run(t, 1, func(w *locktest.World) {
		c := &client{Pool: w.Faulty[0], size: 10000}
		l := redlatch.New(c).With(locktest.Unrenewed)
		stall(w, 2*time.Second)
		var calls sync.WaitGroup
		for i := range 1999 {
			calls.Go(func() { w.Must(l.NewMutex(fmt.Sprint(i)).TryLock(w.Context())) })
			time.Sleep(time.Millisecond)
		}
		c.mu.Lock()
		peak := c.peak
		c.mu.Unlock()
		if peak > 410 {
			w.Errorf("%d connections were busy, want about those of the first node timeout", peak)
		}
		calls.Wait()
	})
}

// A sharded client reaches several servers. The server of each name that begins with "hung" does not answer.
type sharded struct {
	pool.Pool
	proxied bool // the client sees only a proxy
}

func (sharded) Bounded() bool           { return true }
func (s sharded) Traits() traits.Traits { return traits.Traits{Spreads: !s.proxied} }

func (s sharded) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if strings.HasPrefix(req.Name, "hung") {
		return vanish(ctx, req)
	}
	return s.Pool.Ask(ctx, req)
}

func TestHungMasterDoesNotHoldBackTheOthers(t *testing.T) {
	for proxied, hungCalls := range map[bool]int{false: 1000, true: 60} {
		locktest.Run(t, 1, func(w *locktest.World) {
			l := redlatch.New(sharded{w.Nodes[0], proxied})
			for i := range hungCalls {
				go l.NewMutex(fmt.Sprint("hung", i)).TryLock(w.Context())
			}
			time.Sleep(time.Second)
			w.WantDuration(0, func() { w.Must(l.NewMutex(locktest.Name).TryLock(w.Context())) })
		})
	}
}

// Each call gives up before the client has connected.
func TestProbeCompletesASlowHandshake(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var connected atomic.Bool
		m := redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
			if !connected.Load() {
				dial := req
				dial.Timeout = min(req.Timeout, time.Second)
				if _, err := vanish(ctx, dial); ctx.Err() != nil || req.Timeout < time.Second {
					return protocol.Answer{}, protocol.NotSent(err)
				}
				connected.Store(true)
			}
			return w.Nodes[0].Ask(ctx, req)
		})).NewMutex(locktest.Name, redlatch.WithNodeTimeout(100*time.Millisecond))
		w.WantErr(m.TryLock(w.Context()), pool.ErrNoAnswer)
		time.Sleep(2 * time.Second)
		w.Must(m.TryLock(w.Context()))
	})
}

// Slow and prompt answers alternate. Only the first slow answer is a reason to look for another connection.
func TestBusyServerIsProbedOnlyOnce(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock()
		for round := range 3 {
			stall(w, 700*time.Millisecond)
			w.Must(m.Extend(w.Context()))
			time.Sleep(time.Second)
			w.Must(m.Extend(w.Context()))
			if sent := w.TakeSentBesideBeats(0); round > 0 && len(sent) != 2 {
				w.Errorf("round %d: the node received %v, want two extensions", round, sent)
			}
		}
	})
}
