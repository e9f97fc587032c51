package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/soak"
)

// None is an empty type for methods without arguments or without a reply.
type None struct{}

// A Worker has the methods that the benchmark calls in a worker process. Open must return before other calls begin.
type Worker struct {
	config  Config
	dialer  *dialer
	guard   guard
	traffic *traffic
	unblock chan struct{}

	mu    sync.Mutex
	calls []Call // guarded by mu
}

// A Config describes a worker process.
type Config struct {
	Situation situation
	Access    Access
	Library   contender
	Team      contender // the processes of a team use the same locks
	Tags      []string  // the hash tag of each lock; further locks repeat the list
}

// A Call records one request for a lock. The times are those of soak.Clock, which all processes share.
type Call struct {
	Lock     int
	Called   time.Duration
	Answered time.Duration // when the call acquired the lock or failed; 0 if it did neither
	Held     bool
	Ended    time.Duration // when the work ended, or the validity of the lock if that was earlier
	Deadline time.Duration // of the request; 0 if the request has none
	InTime   bool          // the work was completed under a valid lock, before the deadline
	Lost     bool
	Error    string // empty if the call succeeded
	Staged   bool   // the call belongs to the event, and not to the load
}

// Open connects to the servers. It acquires and releases a private lock on the server of lock 0, so that the load starts
// with a connection.
func (w *Worker) Open(c Config, _ *None) error {
	w.config, w.dialer, w.unblock = c, newDialer(c.Access), make(chan struct{})
	sources, err := connect(c.Situation.Client, c.Access, w.dialer)
	if err != nil {
		return err
	}
	w.guard = newGuard(c.Library, c.Situation, sources)
	w.traffic = &traffic{get: sources[0].get, key: "ordinary{" + c.Tags[0] + "}"}
	if c.Situation.Load == idlePool {
		w.fillPool()
	}
	for try := range 3 { // many processes start at once, which can cause timeouts
		name := fmt.Sprintf("first-%d-%d{%s}", os.Getpid(), try, c.Tags[0])
		if _, err = w.guard(context.Background(), name, func(context.Context, func() time.Time) {}); err == nil {
			break
		}
	}
	return err
}

// fillPool sends bursts of ordinary commands until the client has idleConnections connections. The number of bursts is
// limited, because some clients keep fewer connections.
func (w *Worker) fillPool() {
	for range 100 {
		if w.dialer.connections().Peak >= idleConnections {
			return
		}
		var burst sync.WaitGroup
		for range idleConnections {
			burst.Go(func() { w.traffic.send(context.Background(), time.Now()) })
		}
		burst.Wait()
	}
}

// A Schedule says when a process follows its plan. The times are those of soak.Clock.
type Schedule struct {
	Plan       Plan
	Start, End time.Duration // calls begin between these times
	Deadline   time.Duration // a call that has not returned by this time has failed
	FirstGet   time.Duration // when the first ordinary command is due
}

// Run makes the calls of a plan, and sends ordinary commands meanwhile.
func (w *Worker) Run(s Schedule, _ *None) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	w.dialer.resetChanges()
	var group sync.WaitGroup
	group.Go(func() { w.traffic.run(ctx, timeOf(s.FirstGet), timeOf(s.End)) })
	group.Go(func() {
		for _, a := range s.Plan.Arrivals {
			sleepUntil(s.Start + a.At)
			group.Go(func() { w.call(ctx, Call{Lock: a.Lock, Called: s.Start + a.At}, working(a.Hold)) })
		}
		for sleepUntil(s.Start); s.Plan.Hold > 0 && soak.Clock() < s.End; time.Sleep(s.Plan.Pause) {
			if !w.call(ctx, Call{Called: soak.Clock()}, working(s.Plan.Hold)) {
				time.Sleep(s.Plan.Hold) // a call that fails at once must not use up a processor
			}
		}
	})
	done := make(chan struct{})
	go func() {
		group.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(s.Deadline - soak.Clock()):
	}
	return nil
}

func sleepUntil(t time.Duration) { time.Sleep(t - soak.Clock()) }

// timeOf converts a time of soak.Clock.
func timeOf(t time.Duration) time.Time { return time.Now().Add(t - soak.Clock()) }

// working returns work that lasts for the duration d, or until its context ends.
func working(d time.Duration) func(context.Context) {
	return func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
}

// call does work under a lock, records the call, and reports whether the call acquired the lock.
func (w *Worker) call(ctx context.Context, c Call, work func(context.Context)) bool {
	if timeout := demands[w.config.Situation.Load].timeout; timeout > 0 && !c.Staged {
		c.Deadline = c.Called + timeout
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, timeOf(c.Deadline))
		defer cancel()
	}
	c.Error = "the call has not returned"
	w.mu.Lock()
	i := len(w.calls)
	w.calls = append(w.calls, c)
	w.mu.Unlock()
	record := func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.calls[i] = c
	}
	defer record()
	name := fmt.Sprintf("%s-%d{%s}", w.config.Team, c.Lock, w.config.Tags[c.Lock%len(w.config.Tags)])
	lost, err := w.guard(ctx, name, func(ctx context.Context, until func() time.Time) {
		c.Held, c.Answered = true, soak.Clock()
		work(ctx)
		now := soak.Clock() // if the process is suspended after this line, the hold seems shorter, and never longer
		left := time.Until(until())
		c.Ended, c.Lost = now+min(0, left), left <= 0
		c.InTime = now < c.Deadline && ctx.Err() == nil && !c.Lost
		record()
	})
	if c.Lost, c.Error = c.Lost || lost, ""; err != nil {
		c.Error = err.Error()
	}
	if !c.Held {
		c.Answered = soak.Clock()
	}
	return c.Held
}

// Block acquires lock 0, and holds the lock until Unblock is called. It tries again after a failure.
func (w *Worker) Block(None, *None) error {
	held := make(chan error, 1)
	go func() {
		for range 5 {
			if w.call(context.Background(), Call{Called: soak.Clock(), Staged: true}, func(context.Context) {
				held <- nil
				<-w.unblock
			}) {
				return
			}
		}
		held <- errors.New("the lock cannot be acquired")
	}()
	return <-held
}

// Unblock ends the hold of Block.
func (w *Worker) Unblock(None, *None) error {
	close(w.unblock)
	return nil
}

// A Log contains the records of one process.
type Log struct {
	Calls       []Call
	Gets        []Get
	Connections Connections
	Crashed     bool // the process has ended by itself, and its records are lost
}

// Log returns the records of the process.
func (w *Worker) Log(_ None, l *Log) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	*l = Log{Calls: slices.Clone(w.calls), Gets: w.traffic.records(), Connections: w.dialer.connections()}
	return nil
}
