package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/servers"
)

// faultLimit is the timeout for injecting a fault or undoing it. If it is exceeded, the test environment is broken.
const faultLimit = time.Minute

// A fault is a temporary failure of a node, of its network or of a client process.
type fault struct {
	kind       string
	begin, end func() error
	duration   time.Duration

	// minDuration is how long the fault must last, even if the round is over before then.
	minDuration time.Duration
}

// A faultInjector causes faults of nodes and clients.
type faultInjector struct {
	seed    uint64
	nodes   []*servers.Server // the last node keeps its data when it is killed
	links   [][]*link         // the proxies, indexed by client and node
	clients *clients
	pace    Pace
	log     *log
	busy    []sync.Mutex // one mutex for each node; locked while the node has a fault
}

// run injects faults until ctx is done, and returns when all faults have ended. At any time, faults affect at most one
// client and a minority of the nodes. As an exception, a round with only one or two nodes still lets one node fail at a
// time.
func (fi *faultInjector) run(ctx context.Context) {
	fi.busy = make([]sync.Mutex, len(fi.nodes))
	var group sync.WaitGroup
	for i := range max(1, (len(fi.nodes)-1)/2) {
		r := rand.New(rand.NewPCG(fi.seed, uint64(i)))
		group.Go(func() {
			for ctx.Err() == nil {
				pause(ctx, fi.between(r, 0, 500*time.Millisecond))
				node := r.IntN(len(fi.nodes))
				f := fi.nodeFault(r, node)
				fi.busy[node].Lock() // a node has only one fault at a time
				fi.inject(ctx, fmt.Sprintf("node #%d", node), f)
				fi.busy[node].Unlock()
			}
		})
	}
	r := rand.New(rand.NewPCG(fi.seed, 1<<32))
	group.Go(func() {
		for ctx.Err() == nil {
			pause(ctx, fi.between(r, 100*time.Millisecond, 1500*time.Millisecond))
			slot := r.IntN(len(fi.links))
			fi.inject(ctx, fmt.Sprintf("client #%d", slot), fi.clientFault(r, slot))
		}
	})
	group.Wait()
}

// inject begins a fault, waits for its duration, and ends it. It does nothing if ctx is done.
func (fi *faultInjector) inject(ctx context.Context, target string, f fault) {
	if ctx.Err() != nil {
		return
	}
	fi.log.fault(f.kind, "%s: %s", target, f.kind)
	if err := within(faultLimit, f.begin); err != nil {
		fi.log.addViolation("the fault %q on %s did not begin: %v", f.kind, target, err)
	}
	began := Clock()
	pause(ctx, f.duration)
	time.Sleep(f.minDuration - (Clock() - began))
	if f.end == nil {
		return
	}
	fi.log.event("%s: %s ends", target, f.kind)
	if err := within(faultLimit, f.end); err != nil {
		fi.log.addViolation("the fault %q on %s did not end: %v", f.kind, target, err)
	}
	fi.log.event("%s: has recovered", target)
}

// nodeFault returns a random fault for a node.
func (fi *faultInjector) nodeFault(r *rand.Rand, node int) fault {
	s := fi.nodes[node]
	durable := node == len(fi.nodes)-1
	f := fault{duration: fi.between(r, 50*time.Millisecond, 1200*time.Millisecond)}
	switch r.IntN(12) {
	case 0, 1:
		f.kind, f.begin, f.end = "pause", s.Pause, s.Unpause
	case 2:
		f.kind, f.begin, f.end = "disconnection", s.Disconnect, s.Connect
	case 3, 4:
		f.kind, f.begin, f.end = "restart with data", s.Kill, s.Start
		if !durable {
			// A node that has lost its data must stay down for longer than the longest expiry. Otherwise, it could
			// grant a lock that it has forgotten to a second client. While the node is down, holders can still extend
			// their locks on the other nodes.
			f.kind, f.minDuration = "restart without data", fi.pace.of(longestExpiry+100*time.Millisecond)
		}
	case 5:
		links := fi.linksTo(r, node)
		f.kind, f.begin, f.end = "refusal", each(links, (*link).refuse), each(links, (*link).accept)
	case 6, 7: // the fault outlasts several renewals
		links, slow := fi.linksTo(r, node), slowServer(r, fi.pace)
		f.kind, f.duration = "slow server", fi.between(r, longestExpiry/2, 2*longestExpiry)
		f.begin, f.end = each(links, func(l *link) error { return l.add(slow) }), each(links, (*link).clear)
	default:
		links := fi.linksTo(r, node)
		kind, toxics := randomToxics(r, fi.pace)
		f.kind = kind
		f.begin = each(links, func(l *link) error { return eachOf(toxics, l.add) })
		f.end = each(links, (*link).clear)
	}
	return f
}

// linksTo chooses the proxies that a network fault affects. Usually, it returns the proxies between the node and all
// clients. One time in three, it returns only the proxy of one random client.
func (fi *faultInjector) linksTo(r *rand.Rand, node int) []*link {
	var links []*link
	for _, ofClient := range fi.links {
		links = append(links, ofClient[node])
	}
	if r.IntN(3) == 0 {
		i := r.IntN(len(links))
		return links[i : i+1]
	}
	return links
}

// clientFault returns a random fault for a client process.
func (fi *faultInjector) clientFault(r *rand.Rand, slot int) fault {
	if r.IntN(3) == 0 {
		return fault{kind: "client killed", begin: func() error { return fi.clients.replace(slot) }}
	}
	return fault{
		kind:  "client stopped",
		begin: func() error { return fi.clients.stop(slot) },
		end:   func() error { return fi.clients.resume(slot) },
		// About half of these pauses are longer than the longest lock expiry.
		duration: fi.between(r, 100*time.Millisecond, 2*longestExpiry),
	}
}

// between returns a random duration in the interval [from, to), multiplied by the pace of the round.
func (fi *faultInjector) between(r *rand.Rand, from, to time.Duration) time.Duration {
	return fi.pace.of(between(r, from, to))
}

// The helper each returns a function that runs the callback for every proxy in turn.
func each(links []*link, do func(*link) error) func() error {
	return func() error { return eachOf(links, do) }
}

func eachOf[T any](all []T, do func(T) error) error {
	var errs []error
	for _, one := range all {
		errs = append(errs, do(one))
	}
	return errors.Join(errs...)
}

// The helper within runs the callback and returns its error. If the callback takes longer than the limit, the helper
// stops waiting and returns a timeout error.
func within(limit time.Duration, do func() error) error {
	done := make(chan error, 1) // buffered, because no receiver is left after a timeout
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-time.After(limit):
		return fmt.Errorf("not done after %v", limit)
	}
}

// pause waits until the duration d has passed or ctx is done.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
