package main

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// awayHandoffTrips is the figure of awayHandoffDuel, divided by the round trip.
const awayHandoffTrips = "away handoff in round trips"

var (
	awayHandoffDuel = duel{
		what: "handoff, 2 processes, 2 ms holds, 1 ms away", figure: "away handoff",
		ours: ours, peers: handoffRivals, unit: inNanoseconds,
	}
	awayWaitDuel = duel{
		what: "longest wait, 1 ms away", figure: "away wait",
		ours: ours, peers: handoffRivals, unit: inNanoseconds,
	}
)

// awayHandoff measures handoffs between two processes when each round trip to the server takes one millisecond.
func awayHandoff(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), time.Millisecond)
	if err != nil {
		return err
	}
	roundTrip, err := ping(ctx, proxies[0])
	if err != nil {
		return err
	}
	times, roundTrips, waits := make(samples), make(samples), make(samples)
	for _, name := range shuffled(append(awayHandoffDuel.all(), dropIn)) {
		c, err := contend(ctx, name, 2, proxies, 2*time.Second)
		if err != nil {
			return err
		}
		median := float64(report.Quantile(c.handoffs, 0.5))
		times.add(name, median)
		roundTrips.add(name, median/float64(roundTrip))
		waits.add(name, float64(c.longest))
	}
	b.results.Add("round trip", float64(roundTrip))
	b.record(awayHandoffDuel.figure, times)
	b.record(awayHandoffTrips, roundTrips)
	b.record(awayWaitDuel.figure, waits)
	return nil
}

// ping returns the median round trip to a server. The connection idles before each PING, as it does during a hold.
func ping(ctx context.Context, server string) (time.Duration, error) {
	client, err := process.Start(ctx)
	if err != nil {
		return 0, err
	}
	pings, err := process.Call[[]time.Duration](client, "Ping", worker.Pings{Server: server, Number: 200, Pause: hold})
	return report.Quantile(pings, 0.5), err
}
