package renewer

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/message"
)

// ErrMaxHold is the cause with which a [Renewal] cancels the context when the limit of WithMaxHold is reached.
var ErrMaxHold = message.Errorf("redlatch: the lock was held for as long as WithMaxHold allows")

// errAbandoned explains why a lock has expired after [Renewal.Abandon].
var errAbandoned = errors.New("its Held was garbage collected, which stopped the renewals (keep the Held, and not only its context, until you call Release)")

// A failed renewal is retried after retryPace on average, as often as waiting clients ask. If a server returns without the
// key, the holder thus notices the loss about when the next client acquires the lock. With many locks, that pace would burden
// the server and the program, so the pause is at least retryShare times the number of the Locker's locks.
const (
	retryPace  = 100 * time.Millisecond
	retryShare = 500 * time.Microsecond
)

// earlyRenewal is when a lock is first renewed if a node lacks its key. The renewal sets that key. A competitor of a split
// vote has usually released the node by then, and most locks are already released.
const earlyRenewal = 250 * time.Millisecond

// A Group contains the state that the renewals of one Locker share.
type Group struct {
	Gate       Gate
	Background *tasks.Group // runs the requests; must not change after the first use

	renewer Renewer
}

// pace returns the mean time between two tries of a renewal with the given node timeout.
func (g *Group) pace(timeout time.Duration) time.Duration {
	wanted := max(retryPace, time.Duration(g.renewer.Len())*retryShare)
	longest := max(timeout/2, time.Millisecond) // a short expiry must leave time for several tries
	return min(wanted, longest)
}

// A Renewal keeps an acquired lock alive in the background, and cancels a context before the lock expires. Call
// [Renewal.Init] first. A Renewal shares the mutex mu with its [Lease], so that both change in one step.
type Renewal struct {
	lease   Lease
	group   *Group
	machine machine.Machine
	caller  context.Context // provides the values for commands and hooks
	timer   Lock            // calls renewOrCancel when a renewal or a cancellation is due

	abandoned atomic.Bool // the Held was garbage collected, so the lock is no longer renewed

	// mu guards the fields below, and the term of the lock.
	mu         *sync.Mutex
	cancel     context.CancelCauseFunc // cancels the context of the work; nil until the work begins
	maxHoldEnd machine.Deadline        // when the limit of WithMaxHold is reached; zero without a limit

	cause    error              // why the context must be cancelled; nil if there is no reason yet
	lost     error              // why the lock is lost, as an error that matches ErrLost; nil if the lock is not lost
	lostAt   time.Time          // when the loss was noticed
	reported bool               // TakeLoss has returned the loss
	over     bool               // the function has returned, or the lock was released
	renewing bool               // a request is about to start, or is running and must not be overlapped
	running  int                // the number of requests that wait for answers
	began    time.Time          // when the latest of them began, if the next request may overlap it
	requests context.Context    // the context of the requests; nil before the first one
	stop     context.CancelFunc // cancels that context
	retry    time.Time          // when to retry a failed request; zero if the latest request has succeeded
	err      error              // the error of the latest request; nil if the request has succeeded
}

// Work is the work that a lock protects.
type Work struct {
	Cancel  context.CancelCauseFunc // cancels the context of the work; nil if the work has not begun
	MaxHold time.Duration           // 0: no limit
}

// Init prepares the renewal of a lock that a call with the given context has acquired. The caller must hold mu.
func (r *Renewal) Init(caller context.Context, g *Group, l Lease, mu *sync.Mutex, m machine.Machine, w Work) {
	r.caller, r.group, r.lease, r.mu, r.machine = caller, g, l, mu, m
	r.timer = *NewLock(m, r.renewOrCancel)
	if w.Cancel != nil {
		r.beginWork(w)
	}
}

// Start begins to renew the lock. The caller must hold mu.
func (r *Renewal) Start() { r.group.renewer.Add(&r.timer, r.untilNextStep()) }

// Attach begins the work if Init has received none. A later call can add a limit of WithMaxHold. The caller must not hold mu.
func (r *Renewal) Attach(w Work) {
	r.mu.Lock()
	r.beginWork(w)
	r.setTimer()
	r.mu.Unlock()
	r.CancelIfOver()
}

// An Outcome tells what has happened to a lock before its work ended.
type Outcome struct {
	Finished bool  // Finish was called earlier
	MaxHold  bool  // the limit of WithMaxHold is reached
	Lost     error // why the lock is lost, or nil
}

// Stop checks the clock, and then calls Finish. The caller must hold mu, and must call CancelIfOver after unlocking it.
func (r *Renewal) Stop(cause error) Outcome {
	now := r.now() // read after the work has ended, to notice if the lock expired just before that
	r.checkDeadlines(now)
	outcome := Outcome{Finished: r.over, MaxHold: r.exceedsMaxHold(now), Lost: r.lost}
	r.Finish(cause)
	return outcome
}

// Abandon prevents further requests, so that the lock expires. It does not block.
func (r *Renewal) Abandon() { r.abandoned.Store(true) }

// Caller returns the context that Init has received.
func (r *Renewal) Caller() context.Context { return r.caller }

func (r *Renewal) now() time.Time { return r.machine.Now() }

// left returns the time until t.
func (r *Renewal) left(t time.Time) time.Duration { return r.machine.Left(t) }

// deadline returns when the lock counts as lost, unless it is extended. The caller must hold mu.
func (r *Renewal) deadline() machine.Deadline {
	term := r.lease.Term()
	return term.Until.Before(term.Grace)
}

// beginWork sets the function that cancels the context, and starts the time of WithMaxHold. The caller must hold mu,
// and must then set the timer.
func (r *Renewal) beginWork(w Work) {
	r.cancel = w.Cancel
	if w.MaxHold > 0 {
		r.maxHoldEnd = machine.NewDeadline(r.now().Add(w.MaxHold))
	}
}

// renewOrCancel starts a request if one is due, and cancels the context if the lock has expired or the limit of
// WithMaxHold is reached. It then sets the timer again. The Renewer calls renewOrCancel for all locks in turn, so
// renewOrCancel must not block.
func (r *Renewal) renewOrCancel() {
	r.mu.Lock()
	r.checkDeadlines(r.now())
	if r.renews() && r.left(r.due()) <= 0 {
		r.renewing = true
		r.group.Background.Go(r.renew)
	}
	r.setTimer()
	r.mu.Unlock()
	r.CancelIfOver()
}

// renews reports whether a new request may start. The caller must hold mu.
func (r *Renewal) renews() bool { return r.cause == nil && !r.renewing && !r.abandoned.Load() }

// due returns the time of the next request. The caller must hold mu.
func (r *Renewal) due() time.Time {
	if !r.retry.IsZero() {
		return r.retry
	}
	term := r.lease.Term()
	if r.began.After(term.Since) {
		return r.began.Add(term.Expiry / 3)
	}
	if term.Partial {
		return term.Since.Add(min(earlyRenewal, term.Expiry/3))
	}
	return term.Since.Add(term.Expiry / 3)
}

// setTimer schedules the next call of renewOrCancel. The caller must hold mu.
func (r *Renewal) setTimer() { r.group.renewer.Due(&r.timer, r.untilNextStep()) }

// untilNextStep returns the time until the next request is due, or the context must be cancelled, whichever is earlier.
// The caller must hold mu.
func (r *Renewal) untilNextStep() time.Duration {
	left := r.untilCancellation()
	if r.renews() {
		left = min(left, r.left(r.due()))
	}
	return left
}

// untilCancellation returns the time until the lock counts as lost, or the limit of WithMaxHold is reached. The caller
// must hold mu.
func (r *Renewal) untilCancellation() time.Duration {
	left := r.left(r.deadline().Time())
	if r.cause == nil && !r.maxHoldEnd.IsZero() {
		left = min(left, r.left(r.maxHoldEnd.Time()))
	}
	return left
}

// TimeLeft is like untilCancellation, but counts from the given time. The caller must not hold mu.
func (r *Renewal) TimeLeft(now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	left := r.deadline().Left(now)
	if r.cause == nil && !r.maxHoldEnd.IsZero() {
		left = min(left, r.maxHoldEnd.Left(now))
	}
	return left
}

// Renewed records that the lock was extended, in the background or by Extend. The caller must hold mu.
func (r *Renewal) Renewed() {
	r.err, r.retry = nil, time.Time{}
	r.setTimer()
}

// renew extends the lock once. It does nothing if the renewal has stopped, or if the application has just called Extend.
func (r *Renewal) renew() {
	r.mu.Lock()
	if r.cause != nil || r.left(r.due()) > 0 { // the request is no longer needed
		r.renewing = false
		r.setTimer()
		r.mu.Unlock()
		return
	}
	// Ignore a cancellation of the caller's context: Do must keep renewing the lock until its function returns.
	if r.requests == nil {
		r.requests, r.stop = context.WithCancel(context.WithoutCancel(r.caller))
	}
	ctx := r.requests
	remaining := r.left(r.deadline().Time())
	r.mu.Unlock()
	turn := r.group.Gate.Enter(remaining)
	r.awaitTurn(ctx, turn, remaining)
	if ctx.Err() != nil { // the renewal has stopped for good
		r.group.Gate.Leave(turn, false)
		return
	}
	start := r.now() // read before sending, so that the lock expires here earlier than on the nodes (S3)
	limits := r.lease.Limits()
	patience, alone := r.beginRequest(start, limits)
	answered := r.warnIfUnanswered(ctx, start, patience, limits.Warning)
	until, err := r.lease.Extend(ctx, start, patience)
	r.group.Gate.Leave(turn, err == nil)
	answered()
	r.mu.Lock()
	r.renewing, r.running = r.renewing && !alone, r.running-1
	since := r.lease.Term().Since
	superfluous := r.cause != nil && ctx.Err() != nil || !alone && since.After(start)
	if err != nil && !superfluous {
		pace := r.group.pace(limits.Timeout)
		r.err, r.retry = err, r.now().Add(pace/2+r.machine.N(pace))
	}
	r.setTimer()
	r.mu.Unlock()
	if !superfluous {
		r.lease.Report(ctx, start, until, err)
	}
}

// beginRequest returns the Patience of a request that begins at the given time, and whether the next request must wait
// for its end. On a single node, requests keep their schedule and overlap. Otherwise, the lock would be lost if two
// answers in a row took half of its validity each. In a lane, the second request would only wait for the first, and
// among many requests, it would lengthen their backlog.
func (r *Renewal) beginRequest(start time.Time, limits Limits) (patience time.Duration, alone bool) {
	patience = limits.Patience
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running++
	if limits.Overlapping == 0 || r.group.Gate.Len() >= Many {
		return patience, true
	}
	if r.running > 1 { // the earlier request may still prolong the validity
		patience = limits.Overlapping
	}
	r.renewing, r.began, r.retry = false, start, time.Time{}
	r.setTimer()
	return patience, false
}

// Finish stops the renewal, and records why the context must be cancelled. The caller must hold mu, and must call
// CancelIfOver after unlocking it.
func (r *Renewal) Finish(cause error) {
	r.over = true
	if r.cause == nil {
		r.cause = cause
	}
	r.group.renewer.Remove(&r.timer)
}

// Lose marks the lock as lost. The caller must hold mu, and must call CancelIfOver after unlocking it.
func (r *Renewal) Lose(reason error, now time.Time) { r.lose(now, reason) }

func (r *Renewal) lose(now time.Time, reasons ...error) {
	if r.over || r.lost != nil {
		return
	}
	r.lost, r.lostAt = r.lease.Lost(reasons...), now
	if r.cause == nil {
		r.cause = r.lost
	}
	r.group.renewer.Remove(&r.timer)
}

// checkDeadlines marks the lock as lost if it has expired by the given time. If the limit of WithMaxHold is reached,
// checkDeadlines sets r.cause to ErrMaxHold. The caller must hold mu, and must call CancelIfOver after unlocking it.
func (r *Renewal) checkDeadlines(now time.Time) {
	switch expired := r.deadline().Passed(now); {
	case r.over || r.lost != nil:
	case expired && r.abandoned.Load():
		r.lose(now, cmp.Or(r.err, dropin.ErrExpired), errAbandoned)
	case expired:
		r.lose(now, cmp.Or(r.err, dropin.ErrExpired))
	case r.cause == nil && r.exceedsMaxHold(now):
		r.cause = ErrMaxHold
	}
}

// exceedsMaxHold reports whether the limit of WithMaxHold is reached at the given time. The caller must hold mu.
func (r *Renewal) exceedsMaxHold(now time.Time) bool {
	return !r.maxHoldEnd.IsZero() && r.maxHoldEnd.Passed(now)
}

// CancelIfOver cancels the context and the requests if r.cause is set. r may be nil.
func (r *Renewal) CancelIfOver() {
	if r == nil {
		return
	}
	r.mu.Lock()
	cause, cancel, stop := r.cause, r.cancel, r.stop
	r.mu.Unlock()
	if cause == nil {
		return
	}
	if cancel != nil {
		cancel(cause)
	}
	if stop != nil {
		stop()
	}
}

// CheckClock reads the clock, and cancels the context if the lock has expired or the limit of WithMaxHold is reached.
// It reports whether the lock is lost.
func (r *Renewal) CheckClock() (lost bool) {
	r.mu.Lock()
	r.checkDeadlines(r.now())
	lost, over := r.lost != nil, r.cause != nil
	r.mu.Unlock()
	if over {
		r.CancelIfOver()
	}
	return lost
}

// Interrupted reports whether the lock was lost, or the limit of WithMaxHold was reached, before the work ended.
func (r *Renewal) Interrupted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lost != nil || r.cause == ErrMaxHold
}

// TakeLoss returns when and why the lock was lost. The error is nil if the lock is not lost, or if an earlier call has
// returned the loss. The caller must hold mu.
func (r *Renewal) TakeLoss() (at time.Time, err error) {
	if r.lost == nil || r.reported {
		return time.Time{}, nil
	}
	r.reported = true
	return r.lostAt, r.lost
}
