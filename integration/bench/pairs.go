package main

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

// expiry is the expiry of all locks, unless a measurement uses another one. It is the default expiry of both redlatch
// and redsync.
const expiry = 8 * time.Second

// open starts a process, which connects to the servers with the libraries of the named peer. Any arguments after expiry
// form a wrapper command, such as firstCore.
func open(ctx context.Context, name string, servers []string, expiry time.Duration, by ...string) (*process.Process, error) {
	p, err := process.Start(ctx, by...)
	if err != nil {
		return nil, err
	}
	_, err = process.Call[worker.None](p, "Open", peer.Config{Peer: name, Servers: servers, Expiry: expiry})
	return p, err
}

// A comparison measures how fast peers acquire and release uncontended locks.
type comparison struct {
	servers []string
	pairs   worker.Pairs // the work that each peer does in one round
	rounds  int
	by      []string // an optional wrapper command for the processes, such as firstCore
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

// run measures each peer in a separate process, and returns the timings of every round. In each round, the processes
// run one after the other in random order, so that background load does not always slow down the same peer.
func (c comparison) run(ctx context.Context, peers ...string) (map[string][]worker.Times, error) {
	processes := make(map[string]*process.Process)
	for _, name := range peers {
		p, err := open(ctx, name, c.servers, expiry, c.by...)
		if err != nil {
			return nil, err
		}
		processes[name] = p
	}
	times := make(map[string][]worker.Times)
	for round := range c.rounds + 1 {
		for _, name := range shuffled(peers...) {
			t, err := process.Call[worker.Times](processes[name], "Pairs", c.pairs)
			if err != nil {
				return nil, err
			}
			if round > 0 { // skip the first round, in which the peers are still opening connections
				times[name] = append(times[name], t)
			}
		}
	}
	return times, nil
}

// shuffled returns the names of peers in random order.
func shuffled(peers ...string) []string {
	names := slices.Clone(peers)
	rand.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
	return names
}

// ratio divides the time of one peer by the time of the other peer in each round, and returns the median of the
// results.
func ratio(one, other []worker.Times) float64 {
	var ratios []float64
	for i := range one {
		ratios = append(ratios, float64(one[i].All)/float64(other[i].All))
	}
	return report.Quantile(ratios, 0.5)
}

// quantile returns a quantile of the durations of all Lock/Unlock pairs.
func quantile(rounds []worker.Times, q float64) float64 {
	var all []time.Duration
	for _, t := range rounds {
		all = append(all, t.Each...)
	}
	return float64(report.Quantile(all, q))
}

// The function single measures one uncontended lock on one server. The clients and the server share a CPU core. That
// way, no process waits for another core to wake up, and other load on the machine hardly affects the timings.
func single(ctx context.Context, b *bench) error {
	return b.onFirstCore(func() error {
		c := comparison{servers: b.addresses(1), pairs: worker.Pairs{Goroutines: 1, Each: 100}, rounds: 60, by: firstCore}
		t, err := c.run(ctx, peer.RedlatchRedigo, peer.RedsyncRedigo)
		if err != nil {
			return err
		}
		b.results.Add("single", ratio(t[peer.RedlatchRedigo], t[peer.RedsyncRedigo]))
		return nil
	})
}

// clients lists the client libraries with which the benchmark tests both redlatch and redsync.
var clients = []string{"go-redis", "rueidis", "redigo"}

func names(ctx context.Context, b *bench) error {
	c := comparison{servers: b.addresses(1), pairs: worker.Pairs{Goroutines: 64, Each: 25}, rounds: 12}
	peers := []string{peer.RawRueidis}
	for _, client := range clients {
		peers = append(peers, "redlatch/"+client, peer.Batching+"/"+client, "redsync/"+client)
	}
	t, err := c.run(ctx, peers...)
	if err != nil {
		return err
	}
	for name, rounds := range t {
		var perSecond []float64
		for _, round := range rounds {
			perSecond = append(perSecond, float64(len(round.Each))/round.All.Seconds())
		}
		b.results.Add("names "+name, report.Quantile(perSecond, 0.5))
	}
	// The targets compare speeds. A ratio of speeds is the inverse of the ratio of times.
	b.results.Add("names go-redis", ratio(t[peer.RedsyncGoRedis], t[peer.Batching+"/go-redis"]))
	b.results.Add("names rueidis", ratio(t[peer.RawRueidis], t[peer.Batching+"/rueidis"]))
	b.results.Add("names redigo", ratio(t[peer.RedsyncRedigo], t[peer.Batching+"/redigo"]))
	for _, client := range clients {
		b.results.Add("names default "+client, ratio(t["redsync/"+client], t["redlatch/"+client]))
	}
	return nil
}

func namesTable(r report.Results) string {
	rows := [][]string{{"client library", "`NewPool`: locks per second / redsync's"}}
	for _, client := range clients {
		rows = append(rows, []string{client, report.Number(r.Median("names default " + client))})
	}
	return report.Table(rows)
}

const namesTitle = "64 goroutines, each with a lock of its own: locks per second"

func namesPicture(r report.Results) string {
	picture := report.Bars{Title: namesTitle, Better: "Longer bars are better."}
	for _, client := range clients {
		group := report.Group{Heading: "with " + client}
		for _, library := range []string{"redlatch", peer.Batching, "redsync"} {
			v := r.Median("names " + library + "/" + client)
			group.Bars = append(group.Bars, bar(library, v, report.Number(math.Round(v/1000)*1000)))
		}
		picture.Groups = append(picture.Groups, group)
	}
	return picture.SVG()
}

// hung compares the median time to acquire and release a lock in two states: while all servers work, and while the
// last server hangs.
func hung(ctx context.Context, b *bench) (err error) {
	p, err := open(ctx, peer.RedlatchRedigo, b.addresses(3), expiry)
	if err != nil {
		return err
	}
	pairs := func() (float64, error) {
		t, err := process.Call[worker.Times](p, "Pairs", worker.Pairs{Goroutines: 1, Each: 1000})
		return float64(report.Quantile(t.Each, 0.5)), err
	}
	healthy, err := pairs()
	if err != nil {
		return err
	}
	last := b.servers[2]
	if err := last.Pause(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, last.Unpause()) }()
	one, err := pairs()
	b.results.Add("hung", one/healthy)
	return err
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
		c := comparison{servers: server, pairs: worker.Pairs{Goroutines: 1, Each: 50}, rounds: 40, by: secondCore}
		var peers []string
		for _, client := range clients {
			peers = append(peers, "redlatch/"+client, "redsync/"+client)
		}
		t, err := c.run(ctx, peers...)
		if err != nil {
			return err
		}
		for _, client := range clients {
			b.results.Add("busy "+client, quantile(t["redlatch/"+client], 0.99)/quantile(t["redsync/"+client], 0.99))
		}
		return nil
	})
}
