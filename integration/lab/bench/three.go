package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// A move is a load that runs first on one server, and then on three.
type move struct {
	title      string
	roundTrips [3]time.Duration // to each server; 0 for a local server
	rates      func(context.Context, peer.Config, []peer.Peer) (samples, error)
	rivals     []peer.Peer
	cause      cause // of a loss; zero if no cause is known
}

var (
	failFast = peer.FailFast.On(peer.GoRedis)

	allNear = [3]time.Duration{time.Millisecond, time.Millisecond, time.Millisecond}
	oneFar  = [3]time.Duration{time.Millisecond, time.Millisecond, 10 * time.Millisecond}

	moves = []move{
		{title: "free lock, 1 name, local", rates: oneGoroutine.rates, rivals: []peer.Peer{redsync}, cause: looksAtServer},
		{title: "free locks, 64 names, local", rates: names64.rates, rivals: []peer.Peer{redsync}, cause: looksAtServer},
		{title: "free lock, 1 name, 1 ms away", roundTrips: allNear, rates: oneGoroutine.rates, rivals: []peer.Peer{redsync}, cause: looksAtServer},
		{title: "hot lock, 1 ms away", roundTrips: allNear, rates: hotRates, rivals: []peer.Peer{redsync}},
		{title: "hot lock, 1, 1 and 10 ms away", roundTrips: oneFar, rates: hotRates, rivals: []peer.Peer{redsync, failFast}},
	}
)

// three measures what the move from one server to three costs.
func three(ctx context.Context, b *bench) error {
	for _, m := range moves {
		before, err := m.measure(ctx, b.addresses(1), []peer.Peer{ours})
		if err != nil {
			return fmt.Errorf("%s: %w", m.baseline(), err)
		}
		d := m.duel()
		after, err := m.measure(ctx, b.addresses(3), d.all())
		if err != nil {
			return fmt.Errorf("%s: %w", d.what, err)
		}
		b.record(m.baseline(), before)
		b.record(d.figure, after)
	}
	return nil
}

// measure puts the servers at their distances, and returns the calls per second of each peer.
func (m move) measure(ctx context.Context, servers []string, peers []peer.Peer) (samples, error) {
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	config := peer.Config{Expiry: expiry}
	for i, server := range servers {
		address, err := atDistance(ctx, server, m.roundTrips[i])
		if err != nil {
			return nil, err
		}
		config.Servers = append(config.Servers, address)
	}
	return m.rates(ctx, config, peers)
}

// baseline returns the name of the figure on one server.
func (m move) baseline() string { return "only the first of three servers, " + m.title }

// duel compares the libraries on three servers.
func (m move) duel() duel {
	what := "three servers, " + m.title
	return duel{what: what, figure: what, ours: ours, peers: m.rivals, better: higher, unit: perSecond, cause: m.cause}
}

// hotRates returns the turns per second of each peer under the load of [hotLock].
func hotRates(ctx context.Context, config peer.Config, peers []peer.Peer) (samples, error) {
	paces, err := hotPaces(ctx, config, peers)
	rates := make(samples)
	for name, p := range paces {
		rates.add(name, p.perSecond)
	}
	return rates, err
}
