package worker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// BurstArgs contains the arguments of [Worker.Burst].
type BurstArgs struct {
	Calls int
	Hold  time.Duration // the duration of the work in each call
	Lasts time.Duration // the period that is measured
}

// A BurstResult describes the effects of a burst.
type BurstResult struct {
	Lost          int     // see [Worker.Lost]
	FailedGets    float64 // in percent
	FinishedCalls float64 // the percentage of calls that have completed their work in the measured period
}

// Burst starts many calls at once, each for its own name, and sends GETs through the same client for the duration
// a.Lasts. After the last GET, it cancels the remaining calls, and does not wait for them.
func (w *Worker) Burst(a BurstArgs, r *BurstResult) error {
	get, err := w.clients.Getter(w.config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var finished atomic.Int64
	do, end := w.peers[w.config.Peer], time.Now().Add(a.Lasts)
	work := func(ctx context.Context) error {
		time.Sleep(a.Hold)
		if ctx.Err() == nil && time.Now().Before(end) {
			finished.Add(1)
		}
		return nil
	}
	for i := range a.Calls {
		go do(ctx, ownName("burst", i), work) // a call that fails to acquire its lock counts as unfinished
	}
	r.FailedGets = sendGets(ctx, get, end)
	r.FinishedCalls = 100 * float64(finished.Load()) / float64(a.Calls)
	r.Lost = int(w.lost.Load())
	return nil
}

// sendGets sends GETs at a steady pace until the time end, and returns the percentage that has failed.
func sendGets(ctx context.Context, get peer.Getter, end time.Time) float64 {
	const interval, timeout = 20 * time.Millisecond, 1500 * time.Millisecond
	var sent int
	var failed atomic.Int64
	var group sync.WaitGroup
	for ; time.Now().Before(end); time.Sleep(interval) {
		sent++
		group.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			if get(ctx, "page") != nil {
				failed.Add(1)
			}
		})
	}
	group.Wait()
	return 100 * float64(failed.Load()) / float64(sent)
}
