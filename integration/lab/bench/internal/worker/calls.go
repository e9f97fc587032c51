package worker

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

func nothing(context.Context) error { return nil }

// call acquires and releases a lock once. Each call has a new context, as in the handler of an HTTP request.
func call(do peer.Do, name string, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	return do(ctx, name, work)
}

// ownName returns the name of a lock that no other process uses.
func ownName(purpose string, i int) string { return fmt.Sprintf("%s-%d-%06d", purpose, os.Getpid(), i) }

// Pairs contains the arguments of [Worker.Pairs].
type Pairs struct {
	Peer   peer.Peer
	Number int
}

// Pairs acquires and releases a free lock again and again. It returns the time of each acquisition and its release.
func (w *Worker) Pairs(p Pairs, times *[]time.Duration) error {
	*times = make([]time.Duration, p.Number)
	do, name := w.peers[p.Peer], ownName("pair", 0)
	for i := range *times {
		start := time.Now()
		if err := call(do, name, nothing); err != nil {
			return err
		}
		(*times)[i] = time.Since(start)
	}
	return nil
}

// RateArgs contains the arguments of [Worker.Rate].
type RateArgs struct {
	Peer              peer.Peer
	Goroutines, Names int
	Lasts             time.Duration
	Hold              time.Duration // the duration of the work under the lock
}

// Rate makes goroutines acquire and release locks without a pause, and returns the number of calls per second. No call
// begins after the duration a.Lasts.
//
// If goroutines share a name, only the calls that end within a.Lasts count. After that time, a polling library would
// leave the lock idle until its last waiters wake up, which does not happen under a steady load.
func (w *Worker) Rate(a RateArgs, perSecond *float64) error {
	work := nothing
	if a.Hold > 0 {
		work = func(context.Context) error {
			time.Sleep(a.Hold)
			return nil
		}
	}
	var calls atomic.Int64
	var all errgroup.Group
	do, shared, start := w.peers[a.Peer], a.Names < a.Goroutines, time.Now()
	if shared {
		do = w.contender(a.Peer, start.Add(a.Lasts))
	}
	for i := range a.Goroutines {
		all.Go(func() error {
			n, name := int64(0), ownName("rate", i%a.Names)
			for inTime := true; inTime; {
				if err := call(do, name, work); err != nil {
					return err
				}
				if inTime = time.Since(start) < a.Lasts; inTime || !shared {
					n++
				}
			}
			calls.Add(n)
			return nil
		})
	}
	err := all.Wait()
	took := time.Since(start)
	if shared {
		took = a.Lasts
	}
	*perSecond = float64(calls.Load()) / took.Seconds()
	return err
}

// contender returns the Do of a peer for calls that share a name, and that begin before the given time.
func (w *Worker) contender(name peer.Peer, end time.Time) peer.Do {
	if name.Library() == peer.Rueidislock { // its last waiter sometimes sleeps forever
		return givingUp(w.peers[name], end.Add(time.Second))
	}
	return w.peers[name]
}

// givingUp returns a Do that stops waiting at the given time, and then returns nil.
func givingUp(do peer.Do, at time.Time) peer.Do {
	return func(ctx context.Context, name string, work func(context.Context) error) error {
		ctx, cancel := context.WithDeadline(ctx, at)
		defer cancel()
		if err := do(ctx, name, work); time.Now().Before(at) {
			return err
		}
		return nil
	}
}

// Allocated acquires and releases a free lock again and again. It returns how many bytes the process allocates for each
// call, which includes the client library. All calls share one context, whose cost belongs to the caller.
func (w *Worker) Allocated(p Pairs, bytes *float64) error {
	do, name := w.peers[p.Peer], ownName("pair", 0)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range p.Number {
		if err := do(ctx, name, nothing); err != nil {
			return err
		}
	}
	runtime.ReadMemStats(&after)
	*bytes = float64(after.TotalAlloc-before.TotalAlloc) / float64(p.Number)
	return nil
}
