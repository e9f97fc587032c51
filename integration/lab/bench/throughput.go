package main

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/servers"
)

// A load is a number of goroutines in one process that acquire and release locks without a pause.
type load struct {
	title             string // also the name of the figure
	goroutines, names int
	cluster           bool
	turn              time.Duration // long enough for several calls of each goroutine
	rounds            int
	peers             []peer.Peer
}

var (
	guarded    = peer.Guarded.On(peer.GoRedis)
	rawRueidis = peer.Raw.On(peer.Rueidis)

	oneGoroutine = load{title: "One goroutine", goroutines: 1, names: 1, turn: 25 * time.Millisecond, rounds: 12, peers: []peer.Peer{
		ours, batching, redsync, redislock, oursPiped, redsyncPiped,
		peer.Default.On(peer.Rueidis), peer.Redsync.On(peer.Rueidis), oursOnRedigo, redsyncOnRedigo,
	}}
	names64 = load{title: "64 goroutines with 64 names", goroutines: 64, names: 64, turn: 100 * time.Millisecond, rounds: 3, peers: []peer.Peer{
		ours, batching, guarded, redsync, redislock,
		oursPiped, redsyncPiped, peer.Redislock.On(peer.AutoPipeline),
		peer.Default.On(peer.Rueidis), peer.Batching.On(peer.Rueidis), peer.Redsync.On(peer.Rueidis), rueidislock, rawRueidis,
		oursOnRedigo, peer.Batching.On(peer.Redigo), redsyncOnRedigo,
	}}
	names640 = load{title: "640 goroutines with 640 names", goroutines: 640, names: 640, turn: 250 * time.Millisecond, rounds: 3, peers: []peer.Peer{
		ours, batching, redsync, oursPiped, redsyncPiped,
	}}
	oneName = load{title: "64 goroutines with one name", goroutines: 64, names: 1, turn: 150 * time.Millisecond, rounds: 3, peers: []peer.Peer{
		ours, redsync, redsyncPiped, rueidislock,
	}}
	onCluster = load{title: "64 names on a Cluster", goroutines: 64, names: 64, cluster: true, turn: 100 * time.Millisecond, rounds: 3, peers: []peer.Peer{
		ours, batching, redsync, oursPiped, redsyncPiped,
	}}

	loads = []load{oneGoroutine, names64, names640, oneName, onCluster}
)

func throughput(ctx context.Context, b *bench) error {
	for _, l := range loads {
		if err := l.measure(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

func (l load) measure(ctx context.Context, b *bench) error {
	ctx, end := context.WithCancel(ctx) // kills the process
	defer end()
	config := peer.Config{Servers: b.addresses(1), Expiry: expiry, Cluster: l.cluster}
	if l.cluster {
		if err := b.startCluster(); err != nil {
			return err
		}
		config.Servers = []string{b.cluster[0].Addr()}
	}
	rates, err := l.rates(ctx, config, l.peers)
	b.record(l.title, rates)
	return err
}

// rates starts a process, and returns the calls per second of each of the given peers in each round.
func (l load) rates(ctx context.Context, config peer.Config, peers []peer.Peer) (samples, error) {
	p, err := openAll(ctx, config, peers)
	if err != nil {
		return nil, err
	}
	if slices.Contains(peers, guarded) { // wait until the restart guard grants locks
		if _, err := process.Call[[]time.Duration](p, "Pairs", worker.Pairs{Peer: guarded, Number: 1}); err != nil {
			return nil, err
		}
	}
	return inTurns(peers, l.rounds, func(name peer.Peer) (float64, error) {
		return process.Call[float64](p, "Rate", worker.RateArgs{Peer: name, Goroutines: l.goroutines, Names: l.names, Lasts: l.turn})
	})
}

// startCluster starts a Redis Cluster with three masters, unless it is already running.
func (b *bench) startCluster() error {
	if b.cluster != nil {
		return nil
	}
	for range 3 {
		server, err := b.engine.StartLocalWith(image, servers.Local{Cluster: true})
		if err != nil {
			return err
		}
		b.cluster = append(b.cluster, server)
	}
	return servers.FormCluster(b.cluster)
}

func (l load) contended() bool { return l.names < l.goroutines }
