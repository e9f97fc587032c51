package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

var crashDuel = duel{
	what: "takeover after a crashed holder's key expires", figure: "crash",
	ours: oursOnRedigo, peers: []peer.Peer{redsyncOnRedigo, redislock, rueidislock}, unit: inNanoseconds,
}

// The function crash measures how soon after a lock has expired another process acquires it.
func crash(ctx context.Context, b *bench) error {
	delays := make(samples)
	for _, name := range shuffled(crashDuel.all()) {
		delay, err := b.takeOver(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		delays.add(name, float64(delay))
	}
	b.record(crashDuel.figure, delays)
	b.results.Add("crash in ms", delays[crashDuel.ours][0]/float64(time.Millisecond))
	return nil
}

// takeOver kills a process that holds locks for which another process waits. It returns the median time from the expiry
// of a key to the next acquisition.
func (b *bench) takeOver(ctx context.Context, name peer.Peer) (time.Duration, error) {
	const (
		locks  = 10
		expiry = time.Second
	)
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	next, err := open(ctx, name, b.addresses(1), expiry)
	if err != nil {
		return 0, err
	}
	holderCtx, kill := context.WithCancel(ctx)
	defer kill()
	holder, err := open(holderCtx, name, b.addresses(1), expiry)
	if err != nil {
		return 0, err
	}
	lock := func(i int) string { return fmt.Sprint("crash-", name, i) }
	var turns [locks]worker.Turn
	var waiters errgroup.Group
	for i := range locks {
		if _, err := process.Call[worker.Turn](holder, "Lock", lock(i)); err != nil {
			return 0, err
		}
		waiters.Go(func() (err error) {
			time.Sleep(rand.N(100 * time.Millisecond)) // so that polls are not in step with the expiry
			turns[i], err = process.Call[worker.Turn](next, "Lock", lock(i))
			return err
		})
		time.Sleep(13 * time.Millisecond) // so that the keys do not expire at the same time
	}
	kill()
	time.Sleep(50 * time.Millisecond) // a last renewal may be under way
	var expires [locks]int64
	for i := range locks {
		if expires[i], err = redis.Int64(b.servers[0].Do("PEXPIRETIME", name.Key(lock(i)))); err != nil {
			return 0, err
		}
		if expires[i] < 0 {
			return 0, fmt.Errorf("the key %q does not exist", name.Key(lock(i)))
		}
	}
	if err := waiters.Wait(); err != nil {
		return 0, err
	}
	var delays []time.Duration
	for i, turn := range turns {
		delays = append(delays, turn.Acquired.Sub(time.UnixMilli(expires[i])))
	}
	return report.Quantile(delays, 0.5), nil
}
