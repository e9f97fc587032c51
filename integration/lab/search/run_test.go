package search

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A run plays a scenario with one library.
type run struct {
	*setup
	*observer
	seed    uint64
	over    chan struct{} // closed when the work stops, and no further request begins
	running sync.WaitGroup
	begun   atomic.Int64 // the number of requests
	fleet   []*server
	clients []client
	started []process
}

// An order describes one run.
type order struct {
	Scenario scenario
	Seed     uint64
	Length   time.Duration // if 0, the scenario determines the length
}

// A player plays runs with one library.
type player func(order) counts

func playerWith(t *testing.T, lib library) player {
	return func(o order) counts {
		s, err := o.Scenario.setup()
		must(t, err)
		return play(t, s, lib, o.Seed, o.Length)
	}
}

// play runs a scenario in virtual time.
func play(t *testing.T, s *setup, lib library, seed uint64, length time.Duration) (result counts) {
	// Go-redis keeps timers in a sync.Pool, and a timer must not enter another bubble. Two collections empty the pool.
	runtime.GC()
	runtime.GC()
	synctest.Test(t, func(*testing.T) {
		random := rand.New(rand.NewPCG(seed, 1))
		time.Sleep(scale(time.Minute, random.Float64())) // the drop-in's gaps for redsync depend on the time of day
		r := &run{setup: s, observer: newObserver(), seed: seed, over: make(chan struct{})}
		r.startServers(random)
		defer r.stop()
		r.startProcesses(lib)
		r.await(cmp.Or(length, r.lasts))
		result = r.finish()
	})
	return result
}

// gap returns the usual time between two requests of one worker.
func (s *setup) gap() time.Duration {
	hold := min(s.hold, 2*s.expiry)
	if s.load > 0 {
		return scale(max(hold, 10*time.Millisecond), float64(s.processes*s.workers)/s.load)
	}
	return s.pause + hold + 2*s.roundTrip
}

// length returns the planned duration of a run, apart from its stall and its outage.
func (s *setup) length() time.Duration {
	forRequests := s.gap() * time.Duration(s.requests) / time.Duration(s.processes*s.workers)
	forExpiries := 4 * min(s.hold, s.expiry)
	longest := time.Duration(s.requests) * 250 * time.Millisecond
	return max(min(forRequests, longest), forExpiries, 2*time.Second)
}

func (r *run) startServers(random *rand.Rand) {
	stallStart := r.start.Add(scale(r.length(), .2+.3*random.Float64()))
	if r.stall > 0 && (!r.stallsOne || r.down != "no") {
		r.stallStart = stallStart
		r.stallEnd = stallStart.Add(r.stall)
	}
	for i := range r.servers {
		s := newServer(r.setup, func(event string) { r.trace(fmt.Sprint("server ", i), event) })
		s.busySince = r.start.Add(-scale(r.busy, 2.5*random.Float64()))
		if i == 0 || !r.stallsOne {
			s.stallStart = stallStart
			s.stallEnd = stallStart.Add(r.stall)
		}
		switch early := r.length() / 10; {
		case i == 0 && r.restart != "no":
			r.after(scale(r.length(), .2+.3*random.Float64()), func() { s.replace(r.restart, r.outage) })
		case i == 1:
			s.roundTrip += r.far
		case i == 2 && r.down == "dies":
			time.AfterFunc(early, s.die)
		case i == 2 && r.down == "hangs":
			s.stallStart = r.start.Add(early)
			s.stallEnd = r.start.AddDate(1, 0, 0)
		}
		r.fleet = append(r.fleet, s)
	}
	if r.drop != "no" {
		r.after(time.Until(stallStart), r.dropLinks)
	}
}

// dropLinks drops the connections of all processes, or cuts off each process that works until its locks have long expired.
func (r *run) dropLinks() {
	r.trace("the network", "drops the "+r.drop)
	for _, s := range r.fleet {
		for p, l := range s.links {
			if r.drop == "connections" {
				l.drop(0)
			} else if r.works(fmt.Sprintf("p%dw", p)) {
				l.drop(3 * r.expiry)
			}
		}
	}
}

func (r *run) startProcesses(lib library) {
	for p := range r.processes {
		var clients []client
		for _, s := range r.fleet {
			clients = append(clients, s.links[p].newClient(r.setup))
		}
		r.clients = append(r.clients, clients...)
		connect := lib
		if r.mixed && p%2 == 1 {
			connect = withRedsync
		}
		r.started = append(r.started, connect(r.setup, clients))
		for i := range r.workers {
			r.running.Go(r.newWorker(r.started[p], fmt.Sprintf("p%dw%d", p, i), p*r.workers+i).loop)
		}
	}
	w := r.newWorker(r.started[0], "p0", r.processes*r.workers)
	w.startPeak(r.clients[0])
	w.startBatch()
	w.startShards()
}

// await blocks until the run has lasted long enough: see [order].
func (r *run) await(length time.Duration) {
	if length > 0 {
		time.Sleep(length - time.Since(r.start)) // rueidis has taken time to connect
		return
	}
	length = r.length() + r.stall
	if r.restart != "no" {
		length += r.outage
	}
	for time.Since(r.start) < length && !r.overBudget() {
		time.Sleep(100 * time.Millisecond)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// overBudget limits the cost of the first run of a pair. The second run lasts equally long.
func (r *run) overBudget() bool {
	return r.commands() > 25*r.requests || int(r.begun.Load()) > 3*r.requests
}

func (r *run) commands() (sum int) {
	for _, s := range r.fleet {
		sum += int(s.commands.Load())
	}
	return sum
}

// finish lets the requests under way return, and completes the counts.
func (r *run) finish() counts {
	length := time.Since(r.start)
	close(r.over)
	r.running.Wait()
	c := r.counts
	c.Runs = 1
	c.Length = length
	c.Commands = r.commands() - r.pricedBeats()
	c.WarmUp = time.Duration(4*r.processes*r.workers) * (r.roundTrip + r.busy)
	c.Clients = len(r.clients)
	for _, s := range r.fleet {
		c.Dials += int(s.dials.Load())
	}
	for p := 0; r.closes && p < r.processes; p++ {
		r.running.Go(func() { r.exit(p) }) // in the background, so that both runs count their keys at the same time
	}
	if first := r.fleet[0]; passed(first.stallStart) {
		sleep(nil, time.Until(first.stallEnd))
	}
	time.Sleep(500*time.Millisecond + 4*r.busy)
	if r.unlock != "expiry" {
		c.LocksLeft, _ = r.keys()
	}
	time.Sleep(r.expiry + 2*time.Minute)
	_, c.KeysForGood = r.keys()
	for _, s := range r.fleet {
		c.Connections += s.connections()
	}
	r.running.Wait()
	c.Calls[closeCall] = r.counts.Calls[closeCall]
	return c
}

// exit ends the process with the given index.
func (r *run) exit(p int) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if closeLocker := r.started[p].close; closeLocker != nil {
		start := time.Now()
		err := closeLocker(ctx)
		r.arrive(fmt.Sprint("p", p), "the Locker").returned(ctx, closeCall, start, err == nil, err)
	}
	for _, c := range r.clients[p*r.servers:][:r.servers] {
		c.Close()
	}
}

// keys counts the keys of locks, without and with their helper keys. It leaves out a server that is down.
func (r *run) keys() (locks, all int) {
	for i, s := range r.fleet {
		isDown := i == 2 && r.down != "no"
		hasDied := i == r.servers-1 && r.death > 0
		if isDown || hasDied {
			continue
		}
		for _, key := range s.Keys() {
			if !strings.HasPrefix(key, prefix) {
				continue
			}
			all++
			if !strings.Contains(key, ":redlatch:") {
				locks++
			}
		}
	}
	return locks, all
}

// stop closes the clients and the servers. If a goroutine outlives them, synctest fails the run.
func (r *run) stop() {
	for _, c := range r.clients {
		c.Close()
	}
	for _, s := range r.fleet {
		s.die()
	}
	time.Sleep(5 * time.Minute)
	for _, s := range r.fleet {
		s.Close()
	}
}
