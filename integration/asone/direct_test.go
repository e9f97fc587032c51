package asone

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/redsync"
)

// This file contains the programs for which the guides have no recipe.

// hotTokens lets all replicas take turns with one lock. Each fencing token must be greater than the one before.
func hotTokens(ctx context.Context, w *world) {
	ledger := w.newResource(1)
	var latest atomic.Uint64
	write := func(ctx context.Context) error {
		token := redlatch.FromContext(ctx).Fence()
		if previous := latest.Swap(token); token <= previous {
			w.record.breach(fmt.Sprintf("the fencing token %d follows %d", token, previous))
		}
		return ledger.use(turn)(ctx)
	}
	w.loops(ctx, func(r *replica) error {
		return r.locker.Do(ctx, "ledger", write, redlatch.WithFence(), redlatch.WithMaxWait(2*time.Second))
	})
}

// overload sends five times as many calls as each lock can serve, so most calls end with a last try.
func overload(ctx context.Context, w *world) {
	stocks := w.newResources(3) // the turns of a single lock vary too much between two plays
	w.arrivals(ctx, 10*time.Millisecond/3, func(r *replica, choice int) error {
		number := choice % len(stocks)
		err := r.locker.Do(ctx, strconv.Itoa(number), stocks[number].use(50*time.Millisecond), redlatch.WithMaxWait(300*time.Millisecond))
		return mayBeTaken(err)
	})
}

// stampede lets hundreds of goroutines wait briefly for a free lock. One of them must acquire it.
func stampede(ctx context.Context, w *world) {
	crowds := schedule{period: 2 * time.Second, callers: 50 * replicas, runs: 1}
	w.ticks(ctx, crowds, func(ctx context.Context, r *replica, t *tick) error {
		return mayBeTaken(r.locker.Do(ctx, t.name, t.job(longJob), redlatch.WithMaxWait(100*time.Millisecond)))
	})
}

// shortWait lets all replicas wait for a free lock for a few round trips, so that their last tries often meet.
func shortWait(ctx context.Context, w *world) {
	w.ticks(ctx, everyReplica, func(ctx context.Context, r *replica, t *tick) error {
		return mayBeTaken(r.locker.Do(ctx, t.name, t.job(longJob), redlatch.WithMaxWait(10*time.Millisecond)))
	})
}

// dropInLock updates three records between Lock and Unlock of the drop-in.
func dropInLock(ctx context.Context, w *world) {
	records := w.newResources(3)
	w.arrivals(ctx, turn, func(r *replica, choice int) error {
		number := choice % len(records)
		mutex := r.dropInMutex(strconv.Itoa(number))
		if err := mutex.LockContext(ctx); err != nil {
			return err
		}
		records[number].use(turn)(ctx)
		_, err := mutex.Unlock()
		return err
	})
}

func dropInCron(ctx context.Context, w *world) { w.ticks(ctx, everyReplica, tryDropIn) }

func dropInCronInNewProcesses(ctx context.Context, w *world) {
	w.ticks(ctx, everyReplica, w.inNewProcess(tryDropIn))
}

// tryDropIn lets the lock expire, so that a replica with a late clock does not repeat the job.
func tryDropIn(ctx context.Context, r *replica, t *tick) error {
	err := r.dropInMutex(t.name).TryLock()
	if errors.Is(err, redsync.ErrFailed) {
		return errTurnedAway
	}
	if err != nil {
		return mayBeTaken(err)
	}
	return t.job(5 * time.Millisecond)(ctx)
}
