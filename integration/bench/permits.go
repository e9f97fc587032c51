package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

var permitCounts = []int{3, 20, 200}

// permits measures WithPermits and DoAll.
func permits(ctx context.Context, b *bench) error {
	for _, k := range permitCounts {
		if err := b.share(ctx, k); err != nil {
			return err
		}
	}
	return b.several(ctx)
}

// share makes three processes compete for k permits. Each process has k goroutines, so two thirds of the goroutines wait.
func (b *bench) share(ctx context.Context, k int) error {
	const warmUp, period = 500 * time.Millisecond, 2 * time.Second
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	start := time.Now().Add(warmUp)
	args := worker.ShareArgs{
		Server: b.addresses(1)[0], Permits: k, Goroutines: k, Hold: 50 * time.Millisecond, Start: start, End: start.Add(period),
	}
	var shares [3]worker.Shares
	var all errgroup.Group
	for i := range shares {
		all.Go(func() error {
			p, err := process.Start(ctx)
			if err == nil {
				shares[i], err = process.Call[worker.Shares](p, "Share", args)
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	var sum worker.Shares
	for _, s := range shares {
		sum = worker.Shares{Held: sum.Held + s.Held, Permits: sum.Permits + s.Permits, Commands: sum.Commands + s.Commands}
	}
	if sum.Permits == 0 {
		return fmt.Errorf("none of %d permits was acquired in %v", k, period)
	}
	b.results.Add(fmt.Sprint("permits busy ", k), 100*sum.Held.Seconds()/period.Seconds()/float64(k))
	b.results.Add(fmt.Sprint("permits commands ", k), float64(sum.Commands)/float64(sum.Permits))
	return nil
}

// several compares DoAll of 100 free names with nested calls of Do and with redislock, on a server that is 1 ms away.
func (b *bench) several(ctx context.Context) error {
	proxies, err := delayed(ctx, b.addresses(1), time.Millisecond)
	if err != nil {
		return err
	}
	p, err := open(ctx, ours, proxies, expiry)
	if err != nil {
		return err
	}
	t, err := process.Call[worker.SeveralTimes](p, "Several", worker.SeveralArgs{Names: 100, Rounds: 5})
	if err != nil {
		return err
	}
	b.results.Add("several nested", float64(report.Quantile(t.Nested, 0.5)))
	b.results.Add("several / nested", float64(report.Quantile(t.DoAll, 0.5))/float64(report.Quantile(t.Nested, 0.5)))
	b.record(severalDuel.figure, samples{
		ours:      {float64(report.Quantile(t.DoAll, 0.5))},
		redislock: {float64(report.Quantile(t.ObtainMulti, 0.5))},
	})
	return nil
}

var severalDuel = duel{
	what: "time for 100 names", figure: "several", ours: ours, peers: []peer.Peer{redislock}, unit: inNanoseconds,
	cause: locksEachName,
}
