package worker

import (
	"context"
	"fmt"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// SeveralArgs contains the arguments of [Worker.Several].
type SeveralArgs struct{ Names, Rounds int }

// SeveralTimes contains the duration of each round, from the first call to the end of the last release.
type SeveralTimes struct{ DoAll, Nested, ObtainMulti []time.Duration }

// Several acquires and releases free locks, in turn with one call of DoAll, with nested calls of Do, and with
// ObtainMulti of redislock.
func (w *Worker) Several(a SeveralArgs, t *SeveralTimes) error {
	locker, err := peer.Redlatch(w.config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var names []string
	other := redislock.New(redis.NewClient(&redis.Options{Addr: w.config.Servers[0]}))
	nested := nothing
	for i := range a.Names {
		name, inner := fmt.Sprint("several-", i), nested
		names = append(names, name)
		nested = func(ctx context.Context) error { return locker.Do(ctx, name, inner) }
	}
	for round := range a.Rounds + 1 {
		start := time.Now()
		if err := locker.DoAll(ctx, names, nothing); err != nil {
			return err
		}
		middle := time.Now()
		if err := nested(ctx); err != nil {
			return err
		}
		end := time.Now()
		lock, err := other.ObtainMulti(ctx, names, w.config.Expiry, nil)
		if err != nil {
			return err
		}
		if err := lock.Release(ctx); err != nil {
			return err
		}
		if round > 0 { // skip the first round, in which the client is still opening connections
			t.DoAll, t.Nested = append(t.DoAll, middle.Sub(start)), append(t.Nested, end.Sub(middle))
			t.ObtainMulti = append(t.ObtainMulti, time.Since(end))
		}
	}
	return locker.Close(ctx)
}
