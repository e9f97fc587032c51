package worker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// CrowdArgs contains the arguments of [Worker.Crowd].
type CrowdArgs struct {
	Servers  []string
	Lockers  int
	Hold     time.Duration // the duration of the work under the lock
	Patience time.Duration // how long the queue may take to fill after the last arrival
	WarmUp   time.Duration // passes once before the first turn, and once more before the turns count
	Lasts    time.Duration // the period that is measured
}

// A CrowdResult describes the measured period.
type CrowdResult struct {
	Took     time.Duration // exceeds CrowdArgs.Lasts in an overloaded process
	Queued   int           // the longest queue that Status has shown before the first turn
	Turns    int64
	Commands int64 // to all servers, without those of scripts and subscriptions
	Failed   int64 // the calls that have returned an error, also before the period
}

const queuePoll = 50 * time.Millisecond

// A crowd is a number of Lockers that take turns under one lock.
type crowd struct {
	args     CrowdArgs
	lock     string
	turns    atomic.Int64
	failed   atomic.Int64
	commands commandCounter
}

// Crowd makes Lockers with clients of their own queue up behind a holder, and then take turns in a loop. It never waits for
// their calls, so it returns in time however slow they are. The caller must then kill the process.
func (w *Worker) Crowd(a CrowdArgs, r *CrowdResult) error {
	c := &crowd{args: a, lock: ownName("crowd", a.Lockers)}
	holder := c.newLocker().With(redlatch.WithExpiry(time.Minute)) // keeps its lock even if the crowd starves its renewals
	err := holder.Do(context.Background(), c.lock, func(ctx context.Context) error {
		c.arrive()
		r.Queued = c.awaitQueue(ctx, holder)
		time.Sleep(a.WarmUp)
		return nil
	})
	if err != nil {
		return err
	}
	time.Sleep(a.WarmUp)
	c.turns.Store(0)
	c.commands.sent.Store(0)
	start := time.Now()
	time.Sleep(a.Lasts)
	r.Took = time.Since(start)
	r.Turns = c.turns.Load()
	r.Commands = c.commands.sent.Load()
	r.Failed = c.failed.Load()
	return nil
}

func (c *crowd) newLocker() *redlatch.Locker {
	var pools []pool.Pool
	for _, server := range c.args.Servers {
		client := redis.NewClient(&redis.Options{Addr: server})
		client.AddHook(&c.commands)
		pools = append(pools, goredis.NewPool(client))
	}
	return redlatch.New(pools...)
}

// arrive starts the Lockers. Each one first connects with a free lock, because thousands of dials at once would overload the
// process that they share.
func (c *crowd) arrive() {
	for range c.args.Lockers {
		do := withDo(c.newLocker())
		if err := call(do, c.lock+"-free", func(context.Context) error { return nil }); err != nil {
			c.failed.Add(1)
		}
		go c.takeTurns(do)
	}
}

// awaitQueue waits until all Lockers have joined the queue, or the patience has ended. It returns the greatest length that it
// has seen.
func (c *crowd) awaitQueue(ctx context.Context, holder *redlatch.Locker) (queued int) {
	ctx, cancel := context.WithTimeout(ctx, c.args.Patience)
	defer cancel()
	for queued < c.args.Lockers && ctx.Err() == nil {
		time.Sleep(queuePoll)
		status, _ := holder.Status(ctx, c.lock) // overloaded servers can fail to answer, which shows as a short queue
		queued = max(queued, status.Waiting)
	}
	return queued
}

// takeTurns runs one Locker until the process ends.
func (c *crowd) takeTurns(do peer.Do) {
	for {
		if err := call(do, c.lock, c.work); err != nil {
			c.failed.Add(1)
		} else {
			c.turns.Add(1)
		}
	}
}

func (c *crowd) work(context.Context) error {
	sleepFor(c.args.Hold)
	return nil
}
