package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

const (
	peakLocks       = 20
	peakConnections = 5
)

var (
	peakLostDuel  = peakDuel("held locks lost", lower, asCount)
	peakGetsDuel  = peakDuel("failed GETs", lower, inPercent)
	peakCallsDuel = peakDuel("finished calls", higher, inPercent)
)

func peakDuel(what string, better direction, u unit) duel {
	return duel{what: "burst: " + what, figure: "peak " + what, ours: ours, peers: []peer.Peer{extending}, better: better, unit: u}
}

// peak measures how a burst of calls for other names affects the held locks and the GETs of the same client. Each peer
// has its own process and client, because the burst exhausts the client's connections.
func peak(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), 20*time.Millisecond)
	if err != nil {
		return err
	}
	peers := peakLostDuel.all()
	results := make([]worker.BurstResult, len(peers))
	var group errgroup.Group
	for i, name := range peers {
		group.Go(func() (err error) {
			results[i], err = holdDuringBurst(ctx, name, proxies)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	lost, gets, calls := make(samples), make(samples), make(samples)
	for i, name := range peers {
		lost.add(name, float64(results[i].Lost))
		gets.add(name, results[i].FailedGets)
		calls.add(name, results[i].FinishedCalls)
	}
	b.record(peakLostDuel.figure, lost)
	b.record(peakGetsDuel.figure, gets)
	b.record(peakCallsDuel.figure, calls)
	return nil
}

func holdDuringBurst(ctx context.Context, name peer.Peer, servers []string) (worker.BurstResult, error) {
	p, err := openWarm(ctx, peer.Config{Servers: servers, Expiry: expiry, Connections: peakConnections}, []peer.Peer{name})
	if err != nil {
		return worker.BurstResult{}, err
	}
	for i := range peakLocks {
		if _, err := process.Call[worker.Turn](p, "Lock", key(fmt.Sprint("job ", i), name)); err != nil {
			return worker.BurstResult{}, err
		}
	}
	// The measurement outlasts the expiry, so a lock survives only if it is renewed during the burst.
	return process.Call[worker.BurstResult](p, "Burst", worker.BurstArgs{Calls: 1200, Hold: 20 * time.Millisecond, Lasts: expiry + 2*time.Second})
}
