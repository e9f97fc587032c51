package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/soak"
)

const (
	healthyWarmUp = 500 * time.Millisecond
	failedWarmUp  = time.Second // each process first has to notice the failure, which takes a node timeout
	failedPeriod  = time.Second
)

// A health is the state of the last of three servers.
type health string

const (
	healthy health = "three healthy servers"
	dead    health = "one dead server"
	hung    health = "one hung server"
)

// A loop is a load in which each process asks for the same lock again and again.
type loop struct {
	title     string
	processes int
	hold      time.Duration
	noWait    bool
	maxPause  time.Duration // after each call
	cause     cause         // of a loss; zero if no cause is known
}

var (
	healths = []health{healthy, dead, hung}

	freeLoop  = loop{title: "free lock", processes: 1, cause: looksAtServer}
	hotLoop   = loop{title: "hot lock", processes: hotLockProcesses, hold: hotLockHold}
	triesLoop = loop{title: "single tries", processes: hotLockProcesses, hold: 10 * time.Millisecond, noWait: true, maxPause: 40 * time.Millisecond}
	loops     = []loop{freeLoop, hotLoop, triesLoop}

	// The settings of redsync for a failed server. Without ContextTimeoutEnabled, their timeout would not end a read.
	tuned      = peer.Tuned.On(peer.Deadlines)
	longDelays = peer.LongDelays.On(peer.Deadlines)
)

// failed measures how much of its rate a lock keeps when one of three servers dies or hangs.
func failed(ctx context.Context, b *bench) error {
	for _, l := range loops {
		rates := make(map[health]samples)
		for _, h := range healths {
			d := l.duel(h)
			rates[h] = make(samples)
			for _, name := range shuffled(d.all()) {
				rate, err := l.rate(ctx, b, name, h)
				if err != nil {
					return fmt.Errorf("%s: %s: %w", d.what, name, err)
				}
				rates[h].add(name, rate)
			}
		}
		l.record(b, rates)
	}
	return nil
}

// rate connects a peer to three healthy servers 1 ms away, puts the last server into the state h, and returns the turns
// per second. Each peer has new processes, because its calls to a failed server outlast the measurement.
func (l loop) rate(ctx context.Context, b *bench, name peer.Peer, h health) (_ float64, err error) {
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	lastCtx, killLast := context.WithCancel(ctx)
	defer killLast()
	proxies, err := delayed(ctx, b.addresses(2), time.Millisecond)
	if err != nil {
		return 0, err
	}
	last, err := delayed(lastCtx, b.addresses(3)[2:], time.Millisecond)
	if err != nil {
		return 0, err
	}
	config := peer.Config{Servers: append(proxies, last...), Expiry: expiry, NoWait: l.noWait}
	processes, err := openReplicas(ctx, l.processes, config, []peer.Peer{name})
	if err != nil {
		return 0, err
	}
	warmUp := failedWarmUp
	switch h {
	case healthy:
		warmUp = healthyWarmUp
	case dead:
		killLast() // the proxy of a killed server would still accept connections
	case hung:
		if err := b.servers[2].Pause(); err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, b.servers[2].Unpause()) }()
	}
	from := soak.Clock() + warmUp
	lock := fmt.Sprint("failed ", from) // a new name, because killed processes leave their keys
	holds, err := loopAll(processes, worker.LoopArgs{
		Peer: name, Lock: lock, Hold: l.hold, MaxPause: l.maxPause, End: from + failedPeriod, Abandon: true,
	})
	return paceOf(holds, from, from+failedPeriod).perSecond, err
}

// record adds the rates of one run to the results, and also redlatch's shares of its healthy rate.
func (l loop) record(b *bench, rates map[health]samples) {
	for h, s := range rates {
		b.record(l.duel(h).figure, s)
		if h != healthy {
			b.results.Add(key(l.share(h), ours), s[ours][0]/rates[healthy][ours][0])
		}
	}
}

// duel compares the libraries while the last server is in the state h.
func (l loop) duel(h health) duel {
	what := l.title + ", " + string(h)
	rivals := []peer.Peer{redsync, failFast}
	if h != healthy {
		rivals = append(rivals, tuned, longDelays)
	}
	return duel{what: what, figure: what, ours: ours, peers: rivals, better: higher, unit: perSecond, cause: l.cause}
}

// share returns the name of the figure that divides the rate in the state h by the healthy rate of the same run.
func (l loop) share(h health) string { return l.duel(h).figure + " / " + string(healthy) }
