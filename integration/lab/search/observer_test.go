package search

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
)

// An observer counts what the users of a run can see.
type observer struct {
	start time.Time

	// A call that meets a stall of the majority takes as long as the stall happens to last, so its time does not count.
	stallStart, stallEnd time.Time

	mu     sync.Mutex // guards the fields below, and those of the visits
	counts counts
	visits map[string]map[*visit]bool // by lock name

	acquired []*visit // all that have acquired their locks, in that order
}

// A visit lasts from the Lock of a request until the request certainly holds no lock.
type visit struct {
	*observer
	worker, name string
	met          bool      // another visit has had the same name at the same time
	until        time.Time // the request relies on its lock until this time
	workBegan    time.Time
	workEnded    bool
	unlocked     time.Time // when the request has begun to release its lock
	turns        int       // how often other visits have acquired the lock since this one began
}

func newObserver() *observer {
	return &observer{start: time.Now(), visits: map[string]map[*visit]bool{}}
}

func (o *observer) trace(actor, event string) {
	if *tracing {
		fmt.Fprintf(os.Stderr, "%10.1f ms  %s %s\n", milliseconds(time.Since(o.start)), actor, event)
	}
}

// count calls f under mu.
func (o *observer) count(f func(*counts)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f(&o.counts)
}

func (o *observer) arrive(worker, name string) *visit {
	o.mu.Lock()
	defer o.mu.Unlock()
	v := &visit{observer: o, worker: worker, name: name}
	for other := range o.visits[name] {
		other.met = true
		v.met = true
	}
	if o.visits[name] == nil {
		o.visits[name] = map[*visit]bool{}
	}
	o.visits[name][v] = true
	return v
}

func (v *visit) leave() {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.visits[v.name], v)
}

// call counts a call of the library, and returns its result.
func (v *visit) call(ctx context.Context, kind callKind, f func() (bool, error)) bool {
	start := time.Now()
	ok, err := f()
	v.returned(ctx, kind, start, ok, err)
	return ok
}

// returned counts a call that has just returned. Redsync can ignore that a context has ended, and succeed later. The
// caller has left by then, so a late success counts as a failure, for both libraries.
func (v *visit) returned(ctx context.Context, kind callKind, start time.Time, ok bool, err error) {
	took := time.Since(start)
	inTime := ok && ctx.Err() == nil
	v.trace(v.worker, fmt.Sprintf("%s of %s returns %v, %v after %v", callNames[kind], v.name, ok, err, took))

	if kind == unlockCall && ctx.Err() != nil { // no caller waits for the result, and locksLeft shows the effect
		return
	}
	call := timed{N: 1, All: took, Longest: took}
	if start.After(v.stallEnd) || !passed(v.stallStart) {
		call.Measured = 1
		call.Took = took
	}
	v.record(kind, inTime, call)
}

func (v *visit) record(kind callKind, succeeded bool, calls timed) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.counts.Calls[kind].record(succeeded, calls)
	if kind == lockCall && !v.met {
		v.counts.Calls[freeLockCall].record(succeeded, calls)
	}
}

// endWait counts the turns that the visit has waited for.
func (v *visit) endWait(acquired bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.counts.LongestWait = max(v.counts.LongestWait, v.turns)
	if acquired {
		for other := range v.visits[v.name] {
			other.turns++
		}
	}
}

// holdUntil records that the library has promised the lock until the given time.
func (v *visit) holdUntil(until time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.workEnded {
		return
	}
	if v.workBegan.IsZero() {
		v.workBegan = time.Now()
		v.acquired = append(v.acquired, v)
	}
	hasHeld := v.holds() // then each overlap is already counted
	v.until = until
	for other := range v.visits[v.name] {
		if !hasHeld && other != v && other.holds() {
			v.counts.SecondHolders++
			v.trace(v.worker, "IS A SECOND HOLDER beside "+other.worker)
		}
	}
}

func (v *visit) holds() bool { return !v.workEnded && time.Now().Before(v.until) }

func (v *visit) endWork(finishedInTime bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.workEnded = true
	if finishedInTime {
		v.counts.Finished++
	}
	worked := time.Since(v.workBegan)
	v.counts.Worked += worked
	for other := range v.visits[v.name] {
		if other.isWorking() {
			v.counts.TwoWorked += min(worked, time.Since(other.workBegan))
		}
	}
}

// unlock records that the request is about to release its lock.
func (v *visit) unlock() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.unlocked = time.Now()
}

func (v *visit) isWorking() bool { return !v.workBegan.IsZero() && !v.workEnded }

// works reports whether a worker whose id has the given prefix is at work.
func (o *observer) works(prefix string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, visits := range o.visits {
		for v := range visits {
			if v.isWorking() && strings.HasPrefix(v.worker, prefix) {
				return true
			}
		}
	}
	return false
}
