package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

const (
	distantRoundTrip = 40 * time.Millisecond
	distantLoad      = 15 * time.Second
	distantPermits   = 5
)

var (
	distantStreams = []stream{
		{name: "distant 200", demand: workload.Deadlines(2), lasts: distantLoad, distance: distantRoundTrip},
		{name: "distant 1000", demand: workload.Deadlines(10), lasts: distantLoad, distance: distantRoundTrip},
	}
	distantPermitsDuel = duel{
		what: "saturated permits against as many mutexes, 40 ms away: turns", figure: "distant permits",
		ours: ours, peers: []peer.Peer{redsync}, better: higher, unit: perSecond,
	}
)

// distant measures overloaded locks and saturated permits on a distant server. The processes mostly wait for the
// network, so all loads run at the same time.
func distant(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), distantRoundTrip)
	if err != nil {
		return err
	}
	var group errgroup.Group
	outcomes := make([]map[peer.Peer]outcome, len(distantStreams))
	for i, s := range distantStreams {
		group.Go(func() (err error) {
			outcomes[i], err = s.play(ctx, proxies[0])
			return err
		})
	}
	var ofPermits, ofMutexes float64
	group.Go(func() (err error) {
		ofPermits, err = saturate(ctx, peer.Config{Peer: ours, Servers: proxies, Expiry: expiry, Permits: distantPermits}, 1)
		return err
	})
	group.Go(func() (err error) {
		ofMutexes, err = saturate(ctx, peer.Config{Peer: redsync, Servers: proxies, Expiry: expiry, Judged: true}, distantPermits)
		return err
	})
	if err := group.Wait(); err != nil {
		return err
	}
	for i, s := range distantStreams {
		s.record(b, outcomes[i])
	}
	b.record(distantPermitsDuel.figure, samples{ours: {ofPermits}, redsync: {ofMutexes}})
	return nil
}

// saturate spreads the goroutines of several processes evenly over a number of names. Each goroutine acquires its lock
// without a pause. The result is the number of turns per second.
func saturate(ctx context.Context, c peer.Config, names int) (float64, error) {
	const goroutines = 2 * distantPermits // in each process
	const warmUp, period = 2 * time.Second, 10 * time.Second
	processes, err := openReplicas(ctx, streamProcesses, c, []peer.Peer{c.Peer})
	if err != nil {
		return 0, err
	}
	start := soak.Clock()
	from, to := start+warmUp, start+warmUp+period
	calls := make([][]workload.Call, len(processes)*goroutines)
	var group errgroup.Group
	for i := range calls {
		args := worker.RequestArgs{
			Peer: c.Peer, Prefix: key(fmt.Sprint("saturated ", i%names), c.Peer),
			Plan: workload.Plan{Hold: 20 * time.Millisecond}, Start: start, End: to,
		}
		group.Go(func() (err error) {
			calls[i], err = process.Call[[]workload.Call](processes[i/goroutines], "Requests", args)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return 0, err
	}
	var turns int
	for _, call := range slices.Concat(calls...) {
		if call.Held && from <= call.Ended && call.Ended < to {
			turns++
		}
	}
	return float64(turns) / period.Seconds(), nil
}
