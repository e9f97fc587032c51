package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

// A stream is a series of requests for one lock, whose callers give up after some time.
type stream struct {
	name     string
	demand   workload.Demand
	lasts    time.Duration
	distance time.Duration // the round trip to the server; 0 for a local server
}

const streamProcesses = 4

var (
	belowCapacity = stream{name: "below capacity", demand: workload.Deadlines(0.8), lasts: 6 * time.Second}
	deadlines150  = stream{name: "deadlines 150", demand: workload.Deadlines(1.5), lasts: 6 * time.Second}
	deadlines200  = stream{name: "deadlines 200", demand: workload.Deadlines(2), lasts: 6 * time.Second}
	hangUps150    = stream{name: "hang-ups 150", demand: hangUps(1.5), lasts: 18 * time.Second}
	hangUps200    = stream{name: "hang-ups 200", demand: hangUps(2), lasts: 18 * time.Second}

	overloadStreams = []stream{deadlines150, deadlines200, hangUps150, hangUps200}

	streamPeers = []peer.Peer{ours, dropIn, redsync}
)

func hangUps(share float64) workload.Demand {
	return workload.Demand{Share: share, Permits: 1, Hold: 55 * time.Millisecond, Timeout: time.Second, HangUp: true}
}

// requests measures all streams. The streams with hang-ups have few requests, so they run beside the others. Each lane has
// its own server.
func requests(ctx context.Context, b *bench) error {
	lanes := [][]stream{{belowCapacity, deadlines150, deadlines200}, {hangUps150}, {hangUps200}}
	var recording sync.Mutex
	var group errgroup.Group
	for i, lane := range lanes {
		group.Go(func() error {
			for _, s := range lane {
				outcomes, err := s.play(ctx, b.servers[i].Addr())
				if err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				recording.Lock()
				s.record(b, outcomes)
				recording.Unlock()
			}
			return nil
		})
	}
	return group.Wait()
}

// play sends the same requests to all peers at the same time. Each peer has its own lock.
func (s stream) play(ctx context.Context, server string) (map[peer.Peer]outcome, error) {
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	processes, err := openReplicas(ctx, streamProcesses, peer.Config{Servers: []string{server}, Expiry: expiry, Judged: true}, streamPeers)
	if err != nil {
		return nil, err
	}
	plans := s.demand.Plans(streamProcesses, cmp.Or(s.distance, workload.LocalRoundTrip), s.lasts)
	start := soak.Clock() + 100*time.Millisecond
	calls := make([][streamProcesses][]workload.Call, len(streamPeers))
	var group errgroup.Group
	for k, name := range streamPeers {
		for i, p := range processes {
			args := worker.RequestArgs{Peer: name, Prefix: key(s.name, name), Demand: s.demand, Plan: plans[i], Start: start}
			group.Go(func() (err error) {
				calls[k][i], err = process.Call[[]workload.Call](p, "Requests", args)
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	outcomes := make(map[peer.Peer]outcome)
	for k, name := range streamPeers {
		outcomes[name] = outcomeOf(slices.Concat(calls[k][:]...), start+s.demand.WarmUp(), start+s.lasts)
	}
	return outcomes, nil
}

// openReplicas starts the n processes among which a load is divided.
func openReplicas(ctx context.Context, n int, c peer.Config, peers []peer.Peer) ([]*process.Process, error) {
	processes := make([]*process.Process, n)
	for i := range processes {
		var err error
		if processes[i], err = openWarm(ctx, c, peers); err != nil {
			return nil, err
		}
	}
	return processes, nil
}

// An outcome contains the figures of one peer in a stream.
type outcome struct {
	inTime            float64 // requests per second
	failed, overtaken float64 // in percent of all requests
	p99, handoff      time.Duration
}

// outcomeOf evaluates the calls for one lock. A request counts as in time only if its work has ended in the given span.
func outcomeOf(calls []workload.Call, from, to time.Duration) outcome {
	var inTime, failed int
	var waits []time.Duration
	var holds []workload.Call
	for _, c := range calls {
		waits = append(waits, c.Answered-c.Called)
		if c.Held {
			holds = append(holds, c)
		}
		if !c.InTime {
			failed++
		} else if from <= c.Ended && c.Ended < to {
			inTime++
		}
	}
	workload.SortByStart(holds)
	return outcome{
		inTime:    float64(inTime) / (to - from).Seconds(),
		failed:    100 * float64(failed) / float64(len(calls)),
		overtaken: 100 * float64(workload.Overtaken(holds)) / float64(len(calls)),
		p99:       report.Quantile(waits, 0.99),
		handoff:   report.Quantile(workload.Gaps(holds), 0.5),
	}
}

func (s stream) record(b *bench, outcomes map[peer.Peer]outcome) {
	add := func(d duel, figure func(outcome) float64) {
		values := make(samples)
		for name, o := range outcomes {
			values.add(name, figure(o))
		}
		b.record(d.figure, values)
	}
	if s != belowCapacity {
		add(s.inTimeDuel(), func(o outcome) float64 { return o.inTime })
		return
	}
	add(failedDuel, func(o outcome) float64 { return o.failed })
	add(p99Duel, func(o outcome) float64 { return float64(o.p99) })
	add(overtakenDuel, func(o outcome) float64 { return o.overtaken })
	add(gapDuel, func(o outcome) float64 { return float64(o.handoff) })
}

var (
	failedDuel    = requestDuel("below the capacity: late or failed requests", "below capacity failed", inPercent)
	p99Duel       = requestDuel("below the capacity: p99 wait", "below capacity p99", inNanoseconds)
	overtakenDuel = requestDuel("below the capacity: overtaken calls", "below capacity overtaken", inPercent)
	gapDuel       = requestDuel("below the capacity: median handoff", "below capacity handoff", inNanoseconds)
)

func requestDuel(what, figure string, u unit) duel {
	return duel{what: what, figure: figure, ours: ours, peers: []peer.Peer{redsync}, unit: u}
}

func (s stream) inTimeDuel() duel {
	limit := "deadlines"
	if s.demand.HangUp {
		limit = "callers that hang up"
	}
	if s.distance > 0 {
		limit += ", " + report.Duration(s.distance) + " away"
	}
	what := fmt.Sprintf("%v times the capacity, %s: requests in time", s.demand.Share, limit)
	d := requestDuel(what, "in time, "+s.name, perSecond)
	d.better = higher
	return d
}

func requestDuels() []duel {
	all := []duel{failedDuel, p99Duel, overtakenDuel, gapDuel}
	for _, s := range slices.Concat(overloadStreams, distantStreams) {
		all = append(all, s.inTimeDuel())
	}
	return all
}
