package workload

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/soak"
)

// A Call records one request for a lock.
type Call struct {
	Lock     int
	Called   time.Duration
	Answered time.Duration // when the call acquired the lock or failed; 0 if it did neither
	Held     bool
	Ended    time.Duration // when the work ended, or the validity of the lock if that was earlier; see Caller.WholeWork
	Deadline time.Duration // when the caller gives up; 0 if the request has no timeout
	InTime   bool          // the work was completed under a valid lock, before the deadline
	Lost     bool          // see ending.lost
	Error    string        // empty if the call succeeded
	Staged   bool          // the call belongs to the event, and not to the load
}

// A Caller makes and records the calls of one process. It enforces all limits through the context, so they are the same
// for every library. It is safe for concurrent use.
type Caller struct {
	Do      peer.Do
	Nodes   int                             // see [peer.Config.Nodes]
	Until   func(context.Context) time.Time // see [peer.Until]
	Name    func(lock int) string
	Demand  Demand        // zero if the requests have no timeout
	MaxWait time.Duration // a call fails unless it acquires its lock within this time

	// WholeWork makes a hold last as long as its work, even if the validity of the lock ends earlier.
	WholeWork bool

	mu    sync.Mutex
	calls []Call // guarded by mu
}

var errGaveUp = errors.New("the lock was acquired after the maximum wait")

// Follow begins the calls of a plan between the times start and end, and returns when all calls have returned.
func (r *Caller) Follow(ctx context.Context, p Plan, start, end time.Duration) {
	var group sync.WaitGroup
	for _, a := range p.Arrivals {
		SleepUntil(start + a.At)
		c := Call{Lock: a.Lock, Called: start + a.At}
		if a.Timeout > 0 {
			c.Deadline = c.Called + a.Timeout
		}
		group.Go(func() { r.Call(ctx, c, Working(a.Hold)) })
	}
	for SleepUntil(start); p.Hold > 0 && soak.Clock() < end; time.Sleep(p.Pause) {
		if !r.Call(ctx, Call{Called: soak.Clock()}, Working(p.Hold)) {
			time.Sleep(p.Hold) // a call that fails at once must not use up a processor
		}
	}
	group.Wait()
}

// Call does work under a lock, records the call, and reports whether the call acquired the lock in time.
func (r *Caller) Call(ctx context.Context, c Call, work func(context.Context)) bool {
	if r.Demand.Timeout > 0 && !c.Staged {
		c.Deadline = c.Called + r.Demand.Timeout
	}
	ctx, cancel := r.contextOf(ctx, c)
	defer cancel()
	giveUp := time.AfterFunc(r.MaxWait, cancel) // a deadline would also limit the work
	defer giveUp.Stop()
	c.Error = "the call has not returned"
	update := r.record(c)
	var end ending
	err := r.Do(ctx, r.Name(c.Lock), func(ctx context.Context) error {
		if !giveUp.Stop() { // some clients ignore the context while they wait for a reply
			return errGaveUp
		}
		c.Held, c.Answered = true, soak.Clock()
		work(ctx)
		end.worked = soak.Clock() // if the process is suspended after this line, the hold seems shorter, and never longer
		end.valid = end.worked + time.Until(r.Until(ctx))
		end.revoked = peer.Revoked(ctx)
		c.Ended, c.Lost = min(end.worked, end.valid), end.lost()
		if r.WholeWork {
			c.Ended = end.worked
		}
		c.InTime = end.worked < c.Deadline && ctx.Err() == nil && !c.Lost
		update(c)
		return nil
	})
	c.Error = ""
	if err != nil {
		c.Error = err.Error()
	}
	if c.Held {
		end.returned, end.gone = soak.Clock(), peer.Gone(err, r.Nodes)
		c.Lost = end.lost()
		c.InTime = c.InTime && !c.Lost
	} else {
		c.Answered = soak.Clock()
	}
	update(c)
	return c.Held
}

// Calls returns the records of all calls so far.
func (r *Caller) Calls() []Call {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.calls)
}

// contextOf returns a context that ends at the deadline of a call, if the call has one.
func (r *Caller) contextOf(ctx context.Context, c Call) (context.Context, context.CancelFunc) {
	if c.Deadline == 0 {
		return context.WithCancel(ctx)
	}
	if !r.Demand.HangUp {
		return context.WithDeadline(ctx, TimeOf(c.Deadline))
	}
	ctx, cancel := context.WithCancel(ctx)
	time.AfterFunc(c.Deadline-soak.Clock(), cancel)
	return ctx, cancel
}

// record adds the record of a call, and returns a function that replaces this record.
func (r *Caller) record(c Call) (update func(Call)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := len(r.calls)
	r.calls = append(r.calls, c)
	return func(c Call) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.calls[i] = c
	}
}

// SleepUntil returns at the time t.
func SleepUntil(t time.Duration) { time.Sleep(t - soak.Clock()) }

// TimeOf converts a time of soak.Clock.
func TimeOf(t time.Duration) time.Time { return time.Now().Add(t - soak.Clock()) }

// Working returns work that lasts for the duration d, or until its context ends.
func Working(d time.Duration) func(context.Context) {
	return func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
}
