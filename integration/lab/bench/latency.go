package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

var (
	rawRedigo = peer.Raw.On(peer.Redigo)

	singleDuel = latencyDuel("one server on the client's core", "single", oursOnRedigo, redsyncOnRedigo)
	awayDuels  = map[int]duel{ // by the number of servers
		1: latencyDuel("one server, 1 ms away", "away 1", oursOnRedigo, redsyncOnRedigo),
		3: latencyDuel("three servers, 1 ms away", "away 3", oursOnRedigo, redsyncOnRedigo),
	}
)

func busyDuel(client peer.Client) duel {
	return latencyDuel("busy server, 99th percentile", "busy", peer.Default.On(client), peer.Redsync.On(client))
}

func latencyDuel(what, figure string, own, rival peer.Peer) duel {
	return duel{what: "time of a call, " + what, figure: figure, ours: own, peers: []peer.Peer{rival}, unit: inNanoseconds, cause: looksAtServer}
}

func latencyDuels() []duel {
	all := []duel{singleDuel, awayDuels[1], awayDuels[3]}
	for _, client := range clients {
		all = append(all, busyDuel(client))
	}
	return all
}

// A comparison measures how long one goroutine takes to acquire and release a free lock.
type comparison struct {
	servers       []string
	calls, rounds int      // each peer makes this number of calls in each round
	by            []string // an optional wrapper command for the process, such as firstCore
}

// run returns the time of each call, by peer and round.
func (c comparison) run(ctx context.Context, peers []peer.Peer) (map[peer.Peer][][]time.Duration, error) {
	p, err := openAll(ctx, peer.Config{Servers: c.servers, Expiry: expiry}, peers, c.by...)
	if err != nil {
		return nil, err
	}
	return inTurns(peers, c.rounds, func(name peer.Peer) ([]time.Duration, error) {
		return process.Call[[]time.Duration](p, "Pairs", worker.Pairs{Peer: name, Number: c.calls})
	})
}

// means returns the mean time of a call in each round.
func means(times map[peer.Peer][][]time.Duration) samples {
	s := make(samples)
	for name, rounds := range times {
		for _, round := range rounds {
			var sum time.Duration
			for _, t := range round {
				sum += t
			}
			s.add(name, float64(sum)/float64(len(round)))
		}
	}
	return s
}

// firstCore and secondCore are wrapper commands that pin a process to the first or second CPU core.
var (
	firstCore  = []string{"taskset", "--cpu-list", "0"}
	secondCore = []string{"taskset", "--cpu-list", "1"}
)

// onFirstCore pins the first server to the first CPU core while it runs the callback.
func (b *bench) onFirstCore(measure func() error) error {
	server := b.servers[0]
	return errors.Join(server.Confine("0"), measure(), server.Confine(""))
}

// The function single measures one uncontended lock on one server. The clients and the server share a CPU core. That
// way, no process waits for another core to wake up, and other load on the machine hardly affects the timings.
func single(ctx context.Context, b *bench) error {
	return b.onFirstCore(func() error {
		times, err := comparison{servers: b.addresses(1), calls: 100, rounds: 60, by: firstCore}.run(ctx, singleDuel.all())
		b.record(singleDuel.figure, means(times))
		return err
	})
}

// away measures the speed of locking when each round trip to the servers takes one millisecond.
func away(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(3), time.Millisecond)
	if err != nil {
		return err
	}
	for n, d := range awayDuels {
		times, err := comparison{servers: proxies[:n], calls: 15, rounds: 12}.run(ctx, append(d.all(), rawRedigo))
		if err != nil {
			return err
		}
		b.record(d.figure, means(times))
	}
	return nil
}

// The function busy measures locking on a heavily loaded server. The clients and the server run on different CPU cores,
// as if they were on different machines.
func busy(ctx context.Context, b *bench) error {
	return b.onFirstCore(func() error {
		server := b.addresses(1)
		load, err := process.Start(ctx, firstCore...)
		if err != nil {
			return err
		}
		go process.Call[worker.None](load, "Load", server[0]) // loads the server until the run ends
		var peers []peer.Peer
		for _, client := range clients {
			peers = append(peers, busyDuel(client).all()...)
		}
		times, err := comparison{servers: server, calls: 50, rounds: 25, by: secondCore}.run(ctx, peers)
		slowest := make(samples)
		for name, rounds := range times {
			slowest.add(name, float64(report.Quantile(slices.Concat(rounds...), 0.99)))
		}
		b.record("busy", slowest)
		return err
	})
}
