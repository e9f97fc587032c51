package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/soak"
)

const (
	hotLockProcesses = 8
	hotLockHold      = time.Millisecond
	hotLockWarmUp    = 250 * time.Millisecond // the processes subscribe and load their scripts
	hotLockPeriod    = 1500 * time.Millisecond
)

// These figures explain the turns of hotLockDuel.
const (
	hotLockGap  = "hot lock gap"
	hotLockWork = "hot lock work"
)

var hotLockDuel = duel{
	what: "turns of a hot lock, 8 processes, 1 ms holds, 1 ms away", figure: "hot lock",
	ours: ours, peers: []peer.Peer{redsync, rueidislock}, better: higher, unit: perSecond,
}

// hotLock measures how fast several processes take turns under a lock whose server is 1 ms away. Each process requests
// the lock again as soon as its release has returned.
func hotLock(ctx context.Context, b *bench) error {
	proxies, err := delayed(ctx, b.addresses(1), time.Millisecond)
	if err != nil {
		return err
	}
	roundTrip, err := ping(ctx, proxies[0])
	if err != nil {
		return err
	}
	paces, err := hotPaces(ctx, peer.Config{Servers: proxies, Expiry: expiry}, append(hotLockDuel.all(), dropIn))
	if err != nil {
		return err
	}
	rates, gaps, work := make(samples), make(samples), make(samples)
	for name, p := range paces {
		rates.add(name, p.perSecond)
		gaps.add(name, float64(p.gap)/float64(roundTrip))
		work.add(name, float64(p.work))
	}
	b.record(hotLockDuel.figure, rates)
	b.record(hotLockGap, gaps)
	b.record(hotLockWork, work)
	return nil
}

// hotPaces runs the loops of a hot lock for one peer after the other, in the same processes.
func hotPaces(ctx context.Context, config peer.Config, peers []peer.Peer) (map[peer.Peer]pace, error) {
	processes, err := openReplicas(ctx, hotLockProcesses, config, peers)
	if err != nil {
		return nil, err
	}
	paces := make(map[peer.Peer]pace)
	for _, name := range shuffled(peers) {
		from := soak.Clock() + hotLockWarmUp
		lock := fmt.Sprint("hot ", from) // a new name, because killed processes can leave keys on a slow server
		holds, err := loopAll(processes, worker.LoopArgs{Peer: name, Lock: lock, Hold: hotLockHold, End: from + hotLockPeriod})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		paces[name] = paceOf(holds, from, from+hotLockPeriod)
	}
	return paces, nil
}

// loopAll runs the same loop in all processes at once, and returns the holds of all of them.
func loopAll(processes []*process.Process, args worker.LoopArgs) ([]worker.Span, error) {
	holds := make([][]worker.Span, len(processes))
	var group errgroup.Group
	for i, p := range processes {
		group.Go(func() (err error) {
			holds[i], err = process.Call[[]worker.Span](p, "Loop", args)
			return err
		})
	}
	err := group.Wait()
	return slices.Concat(holds...), err
}

// A pace describes the turns under one lock.
type pace struct {
	perSecond float64
	work      time.Duration // the median hold
	gap       time.Duration // the median time between two holds, even if one process has both
}

// paceOf evaluates the holds that end between the times from and to. It sorts the holds.
func paceOf(holds []worker.Span, from, to time.Duration) pace {
	slices.SortFunc(holds, func(a, b worker.Span) int { return cmp.Compare(a.Began, b.Began) })
	var work, gaps []time.Duration
	for i, h := range holds {
		if h.Ended < from || h.Ended >= to {
			continue
		}
		work = append(work, h.Ended-h.Began)
		if i > 0 {
			gaps = append(gaps, h.Began-holds[i-1].Ended)
		}
	}
	return pace{
		perSecond: float64(len(work)) / (to - from).Seconds(),
		work:      report.Quantile(work, 0.5),
		gap:       report.Quantile(gaps, 0.5),
	}
}
