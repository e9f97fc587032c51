package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// Limits tells how long a call tries to acquire a lock.
type Limits struct {
	Tries   int
	MaxWait time.Duration
	Spent   time.Duration // how long the call has just waited for nodes that have failed
	Askers  int           // how many goroutines may ask for one lock at a time, for permits or as readers
}

// Resumes reports whether the call begins to wait after a try that has reached no quorum.
func (l Limits) Resumes() bool { return l.Spent > 0 && l.Tries > 1 }

// A HeldLock is an acquired lock, with all that [Line.Release] needs.
type HeldLock struct {
	Lease  *lease.Lease
	Ticket *lease.Ticket // nil for a plain lock

	span *Span // may be nil if the call has not waited
}

// A Result is the end of a call. It has either a HeldLock or a Failure.
type Result struct {
	HeldLock
	Failure *lease.Failure
	Waited  bool
}

// Acquire blocks until the lock is acquired, a limit is reached, ctx has ended, or the Locker is closed. A lock with
// permits has one try, or any number of them.
func (l *Line) Acquire(ctx context.Context, lock *lease.Lock, limits Limits) Result {
	switch {
	case lock.Permits > 1:
		c := l.newCall(lock)
		c.span = l.spanOf(ctx, lock.Key, 0)
		return c.result(c.waitForPermit(ctx, c.permitSettings(limits)))
	case limits.Tries == 1 && lock.ResolvesSplitVotes():
		return l.Try(ctx, lock, true)
	case limits.Resumes(), limits.Tries > 1 && l.skipsFirstTry(lock):
		return l.newCall(lock).waitForLock(ctx, limits, nil)
	}
	return l.tryFirst(ctx, lock, limits)
}

// skipsFirstTry reports whether a call begins to wait at once. Waiting goroutines do not show that a reader must wait.
func (l *Line) skipsFirstTry(lock *lease.Lock) bool {
	return !lock.Shared && (lock.OnlyPolls() || l.busy(lock.Key))
}

// tryFirst implements Acquire for a lock that is probably free. It begins with a plain SET NX.
func (l *Line) tryFirst(ctx context.Context, lock *lease.Lock, limits Limits) Result {
	first, failure := lock.New(0)
	if failure != nil {
		return Result{Failure: failure}
	}
	last := limits.Tries == 1
	try := lease.Try{Explain: lock.Shared, Decides: last} // a reader runs a script in any case
	if !last {
		try.Left = limits.MaxWait
	}
	o := first.Acquire(ctx, try)
	outOfTime := !o.Limits.Hard && o.Elapsed >= max(limits.MaxWait, o.Limits.Patience)
	switch {
	case o.Won:
		return Result{HeldLock: HeldLock{Lease: first}}
	case last || o.Ended || o.Permanent, outOfTime:
		return Result{Failure: first.Abort(ctx, &o)}
	}
	c := l.newCall(lock)
	c.lease = first
	return c.waitForLock(ctx, limits, &o)
}

// Try acquires the lock without waiting for a holder. If last is true, the caller makes no further try.
func (l *Line) Try(ctx context.Context, lock *lease.Lock, last bool) Result {
	c := l.newCall(lock)
	_, failure := c.tryNow(ctx, last)
	return c.result(failure)
}

// TakeOver acquires the lock that another client holds with the given value. If too few nodes answer, it tries again, but
// only for one expiry: each try prolongs the key on the other nodes, where it can block other clients.
func (l *Line) TakeOver(ctx context.Context, lock *lease.Lock, value string, limits Limits) Result {
	end := time.Now().Add(min(limits.MaxWait, lock.Expiry))
	for try := 1; ; try++ {
		taken, o := lock.TakeOver(ctx, value)
		switch {
		case o.Won:
			return Result{HeldLock: HeldLock{Lease: taken}}
		case !o.Failure.Has(lease.NoQuorum) || try >= limits.Tries || !time.Now().Before(end):
			return Result{Failure: o.Failure}
		case !pause(ctx, l.closed, min(lock.RetryDelay(try), time.Until(end))):
			return Result{Failure: l.newCall(lock).giveUp(ctx, o.Failure)}
		}
	}
}
