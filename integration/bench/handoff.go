package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

// hold is how long a process holds the lock in each turn. This is long enough for the previous holder to request the
// lock again.
const hold = 2 * time.Millisecond

// A contention contains the measurements from several processes that take turns holding the same lock.
type contention struct {
	lock string
	mu   sync.Mutex
	// handoffs contains the duration of each handoff: the time from one process calling Unlock until Lock returns in
	// the next process. It is guarded by mu.
	handoffs []time.Duration
	longest  time.Duration // the longest wait; guarded by mu
	served   []int         // the number of turns of each process; each goroutine writes only its own entry
}

// contend makes n processes contend for a lock for the given duration. A process that has released the lock waits until
// another process has acquired it, and then requests the lock again. Without this pause, a process whose library polls
// would usually acquire the lock again at once, and there would be few handoffs.
func contend(ctx context.Context, name string, n int, servers []string, lasts time.Duration) (*contention, error) {
	ctx, end := context.WithCancel(ctx) // kills the processes
	defer end()
	processes := make([]*process.Process, n)
	var starts errgroup.Group
	starts.SetLimit(8) // if more processes started at the same time, some could not connect in time
	for i := range processes {
		starts.Go(func() (err error) {
			if processes[i], err = open(ctx, name, servers, expiry); err == nil {
				// The first call opens the connections.
				_, err = process.Call[worker.Times](processes[i], "Pairs", worker.Pairs{Goroutines: 1, Each: 1})
			}
			return err
		})
	}
	if err := starts.Wait(); err != nil {
		return nil, err
	}
	c := &contention{lock: fmt.Sprint(name, n), served: make([]int, n)} // no other measurement uses this lock
	turns := make(chan worker.Turn)                                     // the new holder notifies the previous holder
	go func() { <-turns }()                                             // the first holder has no previous holder
	var turnLoops errgroup.Group
	for i, p := range processes {
		turnLoops.Go(func() error {
			for {
				if err := c.turn(ctx, p, i, turns); err != nil || ctx.Err() != nil {
					return err
				}
			}
		})
	}
	select {
	case <-time.After(lasts):
	case <-ctx.Done():
	}
	end()
	err := turnLoops.Wait()
	if err == nil && len(c.handoffs) == 0 {
		err = fmt.Errorf("%s: no process has received the lock from another one", name)
	}
	return c, err
}

// turn makes process i acquire and release the lock once. It returns when another process has acquired the lock, or ctx
// is done.
func (c *contention) turn(ctx context.Context, p *process.Process, i int, turns chan worker.Turn) error {
	called := time.Now()
	turn, err := process.Call[worker.Turn](p, "Lock", c.lock)
	if ctx.Err() != nil { // the process was still waiting when the measurement ended
		c.add(0, time.Since(called))
		return nil
	}
	if err != nil {
		return err
	}
	c.served[i]++
	if c.served[i] > 2 { // the first turns do not count, because the process still has to open connections
		c.add(0, turn.Acquired.Sub(turn.Called))
	}
	select {
	case turns <- turn:
	case <-ctx.Done():
	}
	time.Sleep(hold)
	released, err := process.Call[time.Time](p, "Unlock", c.lock)
	select {
	case next := <-turns:
		if err == nil && next.Called.Before(released) {
			c.add(next.Acquired.Sub(released), 0)
		}
	case <-ctx.Done():
		return nil
	}
	return err
}

// add records the duration of a handoff or of a wait. It ignores values of 0.
func (c *contention) add(handoff, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if handoff != 0 {
		c.handoffs = append(c.handoffs, handoff)
	}
	c.longest = max(c.longest, wait)
}

// away measures the speed of locking when each round trip to the servers takes one millisecond.
func away(ctx context.Context, b *bench) error {
	network, err := process.Start(ctx)
	if err != nil {
		return err
	}
	proxies, err := process.Call[[]string](network, "Delay", worker.Distance{Servers: b.addresses(3), RoundTrip: time.Millisecond})
	if err != nil {
		return err
	}
	for _, n := range []int{1, 3} {
		cmp := comparison{servers: proxies[:n], pairs: worker.Pairs{Goroutines: 1, Each: 25}, rounds: 12}
		t, err := cmp.run(ctx, peer.RedlatchRedigo, peer.RawRedigo)
		if err != nil {
			return err
		}
		b.results.Add(fmt.Sprint("away ", n), ratio(t[peer.RedlatchRedigo], t[peer.RawRedigo]))
	}
	client, err := process.Start(ctx)
	if err != nil {
		return err
	}
	pings, err := process.Call[[]time.Duration](client, "Ping", worker.Pings{Server: proxies[0], Number: 200, Pause: hold})
	if err != nil {
		return err
	}
	roundTrip := report.Quantile(pings, 0.5)
	b.results.Add("round trip", float64(roundTrip))
	contests := make(map[string]*contention)
	for _, name := range shuffled(peer.RedlatchRedigo, peer.RedsyncRedigo) {
		if contests[name], err = contend(ctx, name, 2, proxies[:1], 1500*time.Millisecond); err != nil {
			return err
		}
	}
	ours := contests[peer.RedlatchRedigo]
	b.results.Add("away handoff", float64(report.Quantile(ours.handoffs, 0.5))/float64(roundTrip))
	b.results.Add("away wait", float64(ours.longest)/float64(contests[peer.RedsyncRedigo].longest))
	return nil
}

// The handoff measurement runs once for every combination of these process counts and peers.
var (
	processCounts = []int{2, 16, 64}
	handoffPeers  = []string{peer.RedlatchGoRedis, peer.RedsyncGoRedis, peer.Redislock, peer.RedlatchRueidis, peer.Rueidislock}
)

func handoff(ctx context.Context, b *bench) error {
	for _, n := range processCounts {
		for _, name := range shuffled(handoffPeers...) {
			c, err := contend(ctx, name, n, b.addresses(1), time.Second+time.Duration(n)*10*time.Millisecond)
			if err != nil {
				return err
			}
			figure := func(what string, v float64) { b.results.Add(fmt.Sprintf("%s %d %s", what, n, name), v) }
			figure("handoff", float64(report.Quantile(c.handoffs, 0.5)))
			figure("longest", float64(c.longest))
			figure("least", float64(slices.Min(c.served)))
			figure("most", float64(slices.Max(c.served)))
		}
	}
	return nil
}

// handoffTable returns a table with the results of the function handoff.
func handoffTable(r report.Results) string {
	rows := [][]string{{"processes", "library", "handoff", "fewest and most turns", "longest wait"}}
	for _, n := range processCounts {
		for _, name := range handoffPeers {
			figure := func(what string) float64 { return r.Median(fmt.Sprintf("%s %d %s", what, n, name)) }
			rows = append(rows, []string{
				fmt.Sprint(n), name, report.Duration(time.Duration(figure("handoff"))),
				report.Number(figure("least")) + " and " + report.Number(figure("most")), report.Duration(time.Duration(figure("longest"))),
			})
		}
	}
	return report.Table(rows)
}

const handoffTitle = "How long a released lock lies idle while other processes wait for it"

func handoffPicture(r report.Results) string {
	picture := report.Bars{Title: handoffTitle, Better: "Shorter bars are better."}
	for _, n := range processCounts {
		group := report.Group{Heading: fmt.Sprintf("%d processes", n)}
		for _, name := range []string{peer.RedlatchGoRedis, peer.RedsyncGoRedis, peer.Redislock, peer.Rueidislock} {
			v := r.Median(fmt.Sprintf("handoff %d %s", n, name))
			group.Bars = append(group.Bars, bar(name, v, report.Number(v/1e6)+" ms"))
		}
		picture.Groups = append(picture.Groups, group)
	}
	return picture.SVG()
}

// bar returns the bar that represents a peer in a chart. Its label is the name of the peer's lock library.
func bar(name string, value float64, text string) report.Bar {
	library, _, _ := strings.Cut(name, "/")
	return report.Bar{Name: library, Value: value, Text: text, Ours: library == "redlatch" || library == peer.Batching}
}
