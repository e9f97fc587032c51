package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

// Costs contains what one lock or one waiter costs, by the names below. Times are processor time in nanoseconds, and
// memory is in bytes.
type Costs map[string]float64

// These constants are the keys of [Costs].
const (
	Acquire = "acquire"
	Renew   = "renew"
	Join    = "join"
	Serve   = "serve"
	Cancel  = "cancel"
	Memory  = "memory"

	// Overlap is 1 if the machine was too slow for the pace, so that renewals have distorted the other costs.
	Overlap = "overlap"
)

const (
	// Pace is the number of locks that HoldCosts acquires per second. The locks are later renewed at the same pace, so
	// the load is the same for each number of locks.
	Pace = 10_000

	acquirers   = 10   // the number of goroutines that acquire these locks
	maxRenewals = 5000 // how many renewals HoldCosts measures at most
)

// HoldCosts acquires n locks with Hold, and measures the costs Acquire, Memory and Renew. The locks stay held.
func (w *Worker) HoldCosts(n int, costs *Costs) error {
	locker, err := peer.Redlatch(w.config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := warmUpConnections(ctx, locker); err != nil {
		return err
	}
	measured := int64(min(n, maxRenewals))
	var renewals atomic.Int64
	marks := make(chan time.Duration, 2)                                // the processor time at the first and at the last measured renewal
	period := time.Duration(n)*time.Second/Pace*5/4 + w.config.Expiry/8 // the first renewal is due after the last acquisition
	locker = locker.With(redlatch.WithExpiry(3*period),
		redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Extended {
				if i := renewals.Add(1); i == 1 || i == measured {
					marks <- processorTime()
				}
			}
		}))
	held := make([]*redlatch.Held, n)
	defer pauseCollector()()
	// A held lock has no goroutine, so stacks do not count. The runtime caches up to a megabyte of unused stacks, which
	// would distort the figure for a few locks.
	empty, _ := liveMemory()
	start := processorTime()
	if err := holdAtPace(ctx, locker, held); err != nil {
		return err
	}
	*costs = Costs{Acquire: float64(processorTime()-start) / float64(n)}
	full, _ := liveMemory()
	(*costs)[Memory] = float64(full-empty) / float64(n)
	if renewals.Load() > 0 {
		(*costs)[Overlap] = 1
	}
	var times [2]time.Duration
	for i := range times {
		select {
		case times[i] = <-marks:
		case <-time.After(3 * period): // all locks have expired
			return fmt.Errorf("only %d of %d locks were renewed", renewals.Load(), n)
		}
	}
	(*costs)[Renew] = float64(times[1]-times[0]) / float64(measured-1)
	for _, h := range held {
		if err := context.Cause(h.Context()); err != nil && (*costs)[Overlap] == 0 { // an overloaded machine loses locks
			return err
		}
	}
	return nil
}

// warmUpConnections makes the client open its connections, whose costs do not depend on the number of locks.
func warmUpConnections(ctx context.Context, locker *redlatch.Locker) error {
	var all errgroup.Group
	for i := range 4 * acquirers {
		all.Go(func() (err error) {
			for k := 0; k < 10 && err == nil; k++ {
				err = locker.Do(ctx, ownName("warm", i), nothing)
			}
			return err
		})
	}
	return all.Wait()
}

// ownName returns the name of a lock that no other process uses.
func ownName(purpose string, i int) string { return fmt.Sprintf("%s-%d-%06d", purpose, os.Getpid(), i) }

// holdAtPace fills held with new locks.
func holdAtPace(ctx context.Context, locker *redlatch.Locker, held []*redlatch.Held) error {
	var all errgroup.Group
	start, prefix := time.Now(), ownName("held", 0)
	for first := range acquirers {
		all.Go(func() (err error) {
			for i := first; i < len(held) && err == nil; i += acquirers {
				time.Sleep(time.Until(start.Add(time.Duration(i-first) * time.Second / Pace)))
				held[i], err = locker.Hold(ctx, fmt.Sprintf("%s-%06d", prefix, i))
			}
			return err
		})
	}
	return all.Wait()
}

// WaitCosts makes n goroutines wait in Do for one lock, and measures the costs Join, Memory, Serve and Cancel.
func (w *Worker) WaitCosts(n int, costs *Costs) error {
	locker, err := peer.Redlatch(w.config)
	if err != nil {
		return err
	}
	other, err := peer.Redlatch(w.config)
	if err != nil {
		return err
	}
	defer pauseCollector()()
	// The first crowd opens the connections and the subscription, and loads the scripts.
	if _, err := (&crowd{locker: locker, size: 10}).measure(other, Serve); err != nil {
		return err
	}
	if *costs, err = (&crowd{locker: locker, size: n}).measure(other, Serve); err != nil {
		return err
	}
	cancelled, err := (&crowd{locker: locker, size: n}).measure(other, Cancel)
	(*costs)[Cancel] = cancelled[Cancel]
	return err
}

// A crowd is a group of goroutines that wait for one lock.
type crowd struct {
	locker *redlatch.Locker
	size   int

	calls  errgroup.Group
	served atomic.Int64
}

// measure makes the crowd wait for a lock that the other Locker holds. The wait then ends in the given way, which is
// Serve or Cancel.
func (c *crowd) measure(other *redlatch.Locker, end string) (Costs, error) {
	name := ownName(end, c.size)
	holder, err := other.Hold(context.Background(), name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	c.join(ctx, name, 1) // only the first waiter sends commands, so its costs are fixed
	oldHeap, oldStacks := liveMemory()
	start := processorTime()
	c.join(ctx, name, c.size)
	costs := Costs{Join: float64(processorTime()-start) / float64(c.size)}
	heap, stacks := liveMemory()
	costs[Memory] = float64(heap-oldHeap+stacks-oldStacks) / float64(c.size)

	start = processorTime()
	if end == Cancel {
		cancel()
	} else if err := holder.Release(); err != nil {
		return nil, err
	}
	err = c.calls.Wait()
	costs[end] = float64(processorTime()-start) / float64(c.size+1)
	if end == Serve {
		return costs, err
	}
	if !errors.Is(err, context.Canceled) || c.served.Load() > 0 {
		return nil, errors.Join(fmt.Errorf("%d cancelled calls acquired a held lock", c.served.Load()), err)
	}
	return costs, holder.Release()
}

// join starts n goroutines that call Do, each with its own context. It returns when all of them wait or have failed.
func (c *crowd) join(ctx context.Context, name string, n int) {
	var joined sync.WaitGroup
	joined.Add(n)
	for range n {
		c.calls.Go(func() error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			var reported atomic.Bool
			return c.locker.Do(ctx, name, func(context.Context) error {
				c.served.Add(1)
				return nil
			}, redlatch.WithHooks(func(context.Context, redlatch.Event) {
				if !reported.Swap(true) {
					joined.Done()
				}
			}))
		})
	}
	joined.Wait()
}
