package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// These peers occur in several measurements.
var (
	ours            = peer.Default.On(peer.GoRedis)
	dropIn          = peer.DropIn.On(peer.GoRedis)
	batching        = peer.Batching.On(peer.GoRedis)
	oursPiped       = peer.Default.On(peer.AutoPipeline)
	oursOnRedigo    = peer.Default.On(peer.Redigo)
	redsync         = peer.Redsync.On(peer.GoRedis)
	redsyncPiped    = peer.Redsync.On(peer.AutoPipeline)
	redsyncOnRedigo = peer.Redsync.On(peer.Redigo)
	redislock       = peer.Redislock.On(peer.GoRedis)
	rueidislock     = peer.Rueidislock.On(peer.Rueidis)
)

// clients lists the client libraries with which the benchmark tests both redlatch and redsync.
var clients = []peer.Client{peer.GoRedis, peer.Rueidis, peer.Redigo}

// expiry is the expiry of all locks, unless a measurement uses another one.
const expiry = peer.Expiry

// open starts a process in which one peer connects to the servers.
func open(ctx context.Context, name peer.Peer, servers []string, expiry time.Duration) (*process.Process, error) {
	return openAll(ctx, peer.Config{Servers: servers, Expiry: expiry}, []peer.Peer{name})
}

// openAll starts a process in which the peers share their clients. Any arguments after the peers form a wrapper
// command, such as firstCore.
func openAll(ctx context.Context, c peer.Config, peers []peer.Peer, by ...string) (*process.Process, error) {
	p, err := process.Start(ctx, by...)
	for i := 0; i < len(peers) && err == nil; i++ {
		c.Peer = peers[i]
		_, err = process.Call[worker.None](p, "Open", c)
	}
	return p, err
}

// openWarm is like openAll, but each peer also makes a first call, which opens the connections.
func openWarm(ctx context.Context, c peer.Config, peers []peer.Peer) (*process.Process, error) {
	p, err := openAll(ctx, c, peers)
	for i := 0; i < len(peers) && err == nil; i++ {
		_, err = process.Call[[]time.Duration](p, "Pairs", worker.Pairs{Peer: peers[i], Number: 1})
		if c.NoWait { // a single try with a short timeout can fail while its connections open
			err = nil
		}
	}
	return p, err
}

// delayed starts a proxy for each server that adds the given round-trip time. It returns the addresses of the proxies.
func delayed(ctx context.Context, servers []string, roundTrip time.Duration) ([]string, error) {
	network, err := process.Start(ctx)
	if err != nil {
		return nil, err
	}
	return process.Call[[]string](network, "Delay", worker.Distance{Servers: servers, RoundTrip: roundTrip})
}

// atDistance returns the address at which a server has the given round-trip time. For 0, that is its own address.
func atDistance(ctx context.Context, server string, roundTrip time.Duration) (string, error) {
	if roundTrip == 0 {
		return server, nil
	}
	proxies, err := delayed(ctx, []string{server}, roundTrip)
	if err != nil {
		return "", err
	}
	return proxies[0], nil
}

// inTurns gives each peer one turn in each round, and returns the results of the turns. The order is random, so that
// background load does not always slow down the same peer. An additional first round opens the connections.
func inTurns[Result any](peers []peer.Peer, rounds int, turn func(peer.Peer) (Result, error)) (map[peer.Peer][]Result, error) {
	results := make(map[peer.Peer][]Result)
	for round := range rounds + 1 {
		for _, name := range shuffled(peers) {
			result, err := turn(name)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if round > 0 {
				results[name] = append(results[name], result)
			}
		}
	}
	return results, nil
}

// shuffled returns the peers in random order.
func shuffled(peers []peer.Peer) []peer.Peer {
	names := slices.Clone(peers)
	rand.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
	return names
}
