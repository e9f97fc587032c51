package main

import (
	"context"
	"math"
	"time"

	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

const freePermitTrips = "free permit round trips"

// freePermit counts the round trips to three servers before the work on a free permit begins. The servers are so distant
// that processor time does not change the rounded result.
func freePermit(ctx context.Context, b *bench) error {
	const roundTrip, tries = 40 * time.Millisecond, 7
	proxies, err := delayed(ctx, b.addresses(3), roundTrip)
	if err != nil {
		return err
	}
	p, err := openWarm(ctx, peer.Config{Servers: proxies, Expiry: expiry, Permits: 4}, []peer.Peer{ours})
	if err != nil {
		return err
	}
	var waits []time.Duration
	for range tries {
		time.Sleep(2 * roundTrip) // the requests of the previous call end
		turn, err := process.Call[worker.Turn](p, "Lock", "permit")
		if err != nil {
			return err
		}
		if _, err := process.Call[time.Time](p, "Unlock", "permit"); err != nil {
			return err
		}
		waits = append(waits, turn.Acquired.Sub(turn.Called))
	}
	pings, err := process.Call[[]time.Duration](p, "Ping", worker.Pings{Server: proxies[0], Number: tries})
	if err != nil {
		return err
	}
	trips := float64(report.Quantile(waits, 0.5)) / float64(report.Quantile(pings, 0.5))
	b.results.Add(freePermitTrips, math.Round(trips))
	return nil
}
