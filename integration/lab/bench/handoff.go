package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// hold is how long a process holds the lock in each turn. This is long enough for the previous holder to request the
// lock again.
const hold = 2 * time.Millisecond

// A contention contains the measurements from several processes that take turns holding the same lock.
type contention struct {
	lock string
	mu   sync.Mutex
	// handoffs contains the duration of each handoff: the time from the end of the work in one process to the
	// beginning of the work in the next process. It is guarded by mu.
	handoffs []time.Duration
	longest  time.Duration // the longest wait; guarded by mu
	served   []int         // the number of turns of each process; each goroutine writes only its own entry
}

// contend makes n processes contend for a lock for the given duration. A process that has released the lock waits until
// another process has acquired it, and then requests the lock again. Without this pause, a process whose library polls
// would usually acquire the lock again at once, and there would be few handoffs.
func contend(ctx context.Context, name peer.Peer, n int, servers []string, lasts time.Duration) (*contention, error) {
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	processes := make([]*process.Process, n)
	var starts errgroup.Group
	starts.SetLimit(8) // if more processes started at the same time, some could not connect in time
	for i := range processes {
		starts.Go(func() (err error) {
			processes[i], err = openWarm(ctx, peer.Config{Servers: servers, Expiry: expiry}, []peer.Peer{name})
			return err
		})
	}
	if err := starts.Wait(); err != nil {
		return nil, err
	}
	c := &contention{lock: fmt.Sprint(name, n), served: make([]int, n)} // no other measurement uses this lock
	turns := make(chan worker.Turn)                                     // the new holder notifies the previous holder
	go func() { <-turns }()                                             // the first holder has no previous holder
	var turnLoops errgroup.Group
	for i, p := range processes {
		turnLoops.Go(func() error {
			for {
				if err := c.turn(ctx, p, i, turns); err != nil || ctx.Err() != nil {
					end()
					return err
				}
			}
		})
	}
	for measured := false; !measured && ctx.Err() == nil; { // a busy machine can need longer for the first handoff
		select {
		case <-time.After(lasts):
		case <-ctx.Done():
		}
		c.mu.Lock()
		measured = len(c.handoffs) > 0
		c.mu.Unlock()
	}
	end()
	return c, turnLoops.Wait()
}

// turn makes process i acquire and release the lock once. It returns when another process has acquired the lock, or ctx
// is done.
func (c *contention) turn(ctx context.Context, p *process.Process, i int, turns chan worker.Turn) error {
	called := time.Now()
	turn, err := process.Call[worker.Turn](p, "Lock", c.lock)
	if ctx.Err() != nil { // the process was still waiting when the measurement ended
		c.add(0, time.Since(called))
		return nil
	}
	if err != nil {
		return err
	}
	c.served[i]++
	if c.served[i] > 2 { // the first turns do not count, because the process still has to open connections
		c.add(0, turn.Acquired.Sub(turn.Called))
	}
	select {
	case turns <- turn:
	case <-ctx.Done():
	}
	time.Sleep(hold)
	released, err := process.Call[time.Time](p, "Unlock", c.lock)
	select {
	case next := <-turns:
		if err == nil && next.Called.Before(released) {
			c.add(next.Acquired.Sub(released), 0)
		}
	case <-ctx.Done():
		return nil
	}
	return err
}

// add records the duration of a handoff or of a wait. It ignores values of 0.
func (c *contention) add(handoff, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if handoff != 0 {
		c.handoffs = append(c.handoffs, handoff)
	}
	c.longest = max(c.longest, wait)
}

// The handoff measurement runs once for every combination of these process counts and peers.
var (
	processCounts = []int{2, 16, 64}
	handoffRivals = []peer.Peer{redsync, redislock, rueidislock}
	handoffPeers  = append([]peer.Peer{ours, dropIn, peer.Default.On(peer.Rueidis)}, handoffRivals...)
)

func handoff(ctx context.Context, b *bench) error {
	for _, n := range processCounts {
		handoffs, waits := make(samples), make(samples)
		for _, name := range shuffled(handoffPeers) {
			c, err := contend(ctx, name, n, b.addresses(1), time.Second+time.Duration(n)*10*time.Millisecond)
			if err != nil {
				return err
			}
			handoffs.add(name, float64(report.Quantile(c.handoffs, 0.5)))
			waits.add(name, float64(c.longest))
			b.results.Add(key(fmt.Sprint("least ", n), name), float64(slices.Min(c.served)))
			b.results.Add(key(fmt.Sprint("most ", n), name), float64(slices.Max(c.served)))
		}
		b.record(fmt.Sprint("handoff ", n), handoffs)
		b.record(fmt.Sprint("longest ", n), waits)
	}
	return nil
}
