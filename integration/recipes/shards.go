package recipes

import (
	"context"
	"errors"
	"math"
	"strconv"
	"sync"

	"github.com/redlatch/redlatch"
)

// Spread runs work for this replica's share of the shards, until ctx ends. The work must run until its context is
// cancelled, and then return promptly. The names of all locks begin with name, so give each set of shards its own.
func Spread(ctx context.Context, locker *redlatch.Locker, name string, shards int, work func(ctx context.Context, shard int)) error {
	noLimit := redlatch.WithMaxWait(math.MaxInt64) // even if the Locker has one
	for ctx.Err() == nil {
		// Each replica is a reader of this lock, so the number of readers is the number of replicas.
		err := locker.Do(ctx, name+":replicas", func(ctx context.Context) (err error) {
			replicas, stop := 0, func() {}
			var status redlatch.Status
			for status, err = range locker.Watch(ctx, name+":replicas") {
				if status.Readers > 0 && status.Readers != replicas {
					stop()
					replicas = status.Readers
					stop = startShare(ctx, locker, name, replicas, shards, work)
				}
			}
			stop()
			return err
		}, redlatch.WithShared(), noLimit)
		if errors.Is(err, redlatch.ErrConfig) || errors.Is(err, redlatch.ErrClosed) {
			return err
		}
	}
	return ctx.Err()
}

// startShare acquires a seat, and then the shards of that seat. With three replicas, seat 1 has the shards 1, 4, 7, ...
func startShare(ctx context.Context, locker *redlatch.Locker, name string, replicas, shards int, work func(context.Context, int)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() {
		locker.Lead(ctx, name+":seat", func(ctx context.Context) error {
			seat := redlatch.FromContext(ctx).Permit()
			for shard := seat; shard < shards; shard += replicas {
				group.Go(func() {
					locker.Lead(ctx, name+":shard:"+strconv.Itoa(shard), func(ctx context.Context) error {
						work(ctx, shard)
						return nil
					})
				})
			}
			<-ctx.Done()
			return nil
		}, redlatch.WithPermits(replicas))
	})
	return func() { cancel(); group.Wait() }
}
