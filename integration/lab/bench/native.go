package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// settledAge is an age of a server at which Once no longer delays its work.
const settledAge = 3 * time.Second

// A nativeCall is a way to use a free lock with the native API.
type nativeCall struct {
	title       string
	ours, rival peer.Peer
	cause       cause // of a loss
}

// A nativeLoad is a load of free locks at a distance.
type nativeLoad struct {
	title      string
	goroutines int           // each has its own name
	roundTrip  time.Duration // 0 for a local server
	turn       time.Duration // long enough for several calls of each goroutine
	rounds     int
}

var (
	unguarded    = worker.Unguarded.On(peer.GoRedis)
	renewedMutex = worker.Mutex.On(peer.GoRedis)
	onceJob      = worker.Once.On(peer.GoRedis)
	redsyncJob   = worker.RedsyncJob.On(peer.GoRedis)

	nativePeers = []peer.Peer{ours, unguarded, renewedMutex, onceJob, redsync, redsyncJob}

	nativeCalls = []nativeCall{
		{title: "`Do`", ours: ours, rival: redsync, cause: looksAtServer},
		{title: "`Do` with `WithRestartGuard(0)`", ours: unguarded, rival: redsync, cause: preparesRenewal},
		{title: "`Lock` and `Unlock` of a renewed `Mutex`", ours: renewedMutex, rival: redsync, cause: looksAtServer},
		{title: "`Once`", ours: onceJob, rival: redsyncJob, cause: retainsKey},
	}
	nativeLoads = []nativeLoad{
		{title: "1 goroutine, local", goroutines: 1, turn: 25 * time.Millisecond, rounds: 20},
		{title: "64 goroutines, local", goroutines: 64, turn: 100 * time.Millisecond, rounds: 5},
		{title: "1 goroutine, 1 ms away", goroutines: 1, roundTrip: time.Millisecond, turn: 25 * time.Millisecond, rounds: 20},
	}
)

// native compares the calls of the native API with redsync, on free locks.
func native(ctx context.Context, b *bench) error {
	time.Sleep(settledAge - time.Since(b.started))
	for _, l := range nativeLoads {
		rates, err := l.rates(ctx, b.servers[0].Addr())
		if err != nil {
			return fmt.Errorf("%s: %w", l.title, err)
		}
		b.record(l.figure(), rates)
	}
	return nil
}

// rates returns the calls per second of each peer in each round.
func (l nativeLoad) rates(ctx context.Context, server string) (samples, error) {
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	server, err := atDistance(ctx, server, l.roundTrip)
	if err != nil {
		return nil, err
	}
	p, err := process.Start(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := process.Call[worker.None](p, "OpenNative", server); err != nil {
		return nil, err
	}
	return inTurns(nativePeers, l.rounds, func(name peer.Peer) (float64, error) {
		return process.Call[float64](p, "Rate", worker.RateArgs{Peer: name, Goroutines: l.goroutines, Names: l.goroutines, Lasts: l.turn})
	})
}

func (l nativeLoad) figure() string { return "native calls, " + l.title }

func (l nativeLoad) duel(c nativeCall) duel {
	return duel{what: l.figure(), figure: l.figure(), ours: c.ours, peers: []peer.Peer{c.rival}, better: higher, unit: perSecond, cause: c.cause}
}

func nativeDuels() (all []duel) {
	for _, l := range nativeLoads {
		for _, c := range nativeCalls {
			all = append(all, l.duel(c))
		}
	}
	return all
}
