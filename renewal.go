package redlatch

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/machine"
	"github.com/redlatch/redlatch/internal/renewer"
	"github.com/redlatch/redlatch/pool"
)

// A renewable contains everything that a renewal knows of its lock.
type renewable interface {
	// term returns the period in which the lock is valid. The caller must hold the mu of the renewal.
	term() (since time.Time, until machine.Deadline)

	// takeHeld returns [Event.Held] for an event at the given time. The caller must hold the mu of the renewal.
	takeHeld(at time.Time) time.Duration

	patience(limit time.Duration) time.Duration
	extend(ctx context.Context, start time.Time, patience time.Duration) (machine.Deadline, error)

	// failed returns an error that names the lock.
	failed(reasons ...error) error

	// These methods call the hooks. reportSilence also returns a NodeError for each node that has not answered.
	reportExtend(ctx context.Context, start time.Time, until machine.Deadline, err error)
	reportSilence(ctx context.Context, after time.Duration) []error
	reportLost(ctx context.Context, held time.Duration, err error)
}

// A renewal keeps an acquired lock alive in the background, and cancels a context before the lock expires.
type renewal struct {
	lock     renewable
	settings *settings
	locker   *servers
	caller   context.Context // provides the values for commands and hooks
	timer    *renewer.Lock   // calls renewOrCancel when a renewal or a cancellation is due

	abandoned atomic.Bool // the Held was garbage collected, so the lock is no longer renewed

	// mu guards the fields below, and the term of the lock.
	mu         *sync.Mutex
	cancel     context.CancelCauseFunc // cancels the context of the work; nil until the work begins
	maxHoldEnd machine.Deadline        // when the limit of WithMaxHold is reached; zero without a limit

	cause    error              // why the context must be cancelled; nil if there is no reason yet
	lost     error              // why the lock is lost, as an error that matches ErrLost; nil if the lock is not lost
	lostAt   time.Time          // when the loss was noticed
	reported bool               // the hooks have received the Lost event, or are receiving it
	over     bool               // the function has returned, or the lock was released
	renewing bool               // a request is about to start, or is running and must not be overlapped
	running  int                // the number of requests that wait for answers
	began    time.Time          // when the latest of them began, if the next request may overlap it
	requests context.Context    // the context of the requests; nil before the first one
	stop     context.CancelFunc // cancels that context
	retry    time.Time          // when to retry a failed request; zero if the latest request has succeeded
	err      error              // the error of the latest request; nil if the request has succeeded
}

func (r *renewal) now() time.Time { return r.settings.machine.Now() }

// left returns the time until t.
func (r *renewal) left(t time.Time) time.Duration { return r.settings.machine.Left(t) }

// deadline returns when the lock counts as lost, unless it is extended. The caller must hold mu.
func (r *renewal) deadline() machine.Deadline {
	_, until := r.lock.term()
	return until.Before(r.settings.grace)
}

// beginWork sets the function that cancels the context, and starts the time of WithMaxHold. The caller must hold mu,
// and must then set the timer.
func (r *renewal) beginWork(cancel context.CancelCauseFunc) {
	r.cancel = cancel
	if r.settings.maxHold > 0 {
		r.maxHoldEnd = machine.NewDeadline(r.now().Add(r.settings.maxHold))
	}
}

// renewOrCancel starts a request if one is due, and cancels the context if the lock has expired or the limit of
// WithMaxHold is reached. It then sets the timer again. The Renewer calls renewOrCancel for all locks in turn, so
// renewOrCancel must not block.
func (r *renewal) renewOrCancel() {
	r.mu.Lock()
	r.checkDeadlines(r.now())
	if r.renews() && r.left(r.due()) <= 0 {
		r.renewing = true
		r.locker.background.Go(r.renew)
	}
	r.setTimer()
	r.mu.Unlock()
	r.cancelIfOver()
}

// renews reports whether a new request may start. The caller must hold mu.
func (r *renewal) renews() bool { return r.cause == nil && !r.renewing && !r.abandoned.Load() }

// due returns the time of the next request. The caller must hold mu.
func (r *renewal) due() time.Time {
	if !r.retry.IsZero() {
		return r.retry
	}
	since, _ := r.lock.term()
	if r.began.After(since) {
		return r.began.Add(r.settings.expiry / 3)
	}
	return since.Add(r.settings.expiry / 3)
}

// setTimer makes the Renewer call renewOrCancel when the next request is due, or when the context must be cancelled,
// whichever is earlier. The caller must hold mu.
func (r *renewal) setTimer() {
	left := r.untilCancellation()
	if r.renews() {
		left = min(left, r.left(r.due()))
	}
	r.locker.renewer.Due(r.timer, left)
}

// untilCancellation returns the time until the lock counts as lost, or the limit of WithMaxHold is reached. The caller
// must hold mu.
func (r *renewal) untilCancellation() time.Duration {
	left := r.left(r.deadline().Time())
	if r.cause == nil && !r.maxHoldEnd.IsZero() {
		left = min(left, r.left(r.maxHoldEnd.Time()))
	}
	return left
}

// timeLeft is like untilCancellation, but counts from the given time. The caller must not hold mu.
func (r *renewal) timeLeft(now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	left := r.deadline().Left(now)
	if r.cause == nil && !r.maxHoldEnd.IsZero() {
		left = min(left, r.maxHoldEnd.Left(now))
	}
	return left
}

// renewed records that the lock was extended, in the background or by Extend. The caller must hold mu.
func (r *renewal) renewed() {
	r.err, r.retry = nil, time.Time{}
	r.setTimer()
}

// renew extends the lock once. It does nothing if the renewal has stopped, or if the application has just called Extend.
func (r *renewal) renew() {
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
	turn := r.locker.gate.Enter(remaining)
	r.awaitTurn(ctx, turn, remaining)
	if ctx.Err() != nil { // the renewal has stopped for good
		r.locker.gate.Leave(turn, false)
		return
	}
	start := r.now() // read before sending, so that the lock expires here earlier than on the nodes (S3)
	patience, alone := r.beginRequest(start)
	answered := r.warnIfUnanswered(ctx, start, patience)
	until, err := r.lock.extend(ctx, start, patience)
	err = r.explainBacklog(setOp(pool.Extend, err))
	r.locker.gate.Leave(turn, err == nil)
	answered()
	r.mu.Lock()
	r.renewing, r.running = r.renewing && !alone, r.running-1
	since, _ := r.lock.term()
	superfluous := r.cause != nil && ctx.Err() != nil || !alone && since.After(start)
	if err != nil && !superfluous {
		pace := max(r.settings.timeout()/2, time.Millisecond)
		r.err, r.retry = err, r.now().Add(pace/2+r.settings.machine.N(pace))
	}
	r.setTimer()
	r.mu.Unlock()
	if !superfluous {
		r.lock.reportExtend(ctx, start, until, err)
	}
}

// beginRequest returns the Patience of a request that begins at the given time, and whether the next request must wait
// for its end. On a single node, requests keep their schedule and overlap. Otherwise, the lock would be lost if two
// answers in a row took half of its validity each. In a lane, the second request would only wait for the first, and
// among many requests, it would lengthen their backlog.
func (r *renewal) beginRequest(start time.Time) (patience time.Duration, alone bool) {
	patience = r.lock.patience(r.settings.expiry)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running++; patience == 0 || !r.locker.nodes.Direct || r.locker.gate.Len() >= manyRenewals {
		return patience, true
	}
	if r.running > 1 { // the earlier request may still prolong the validity
		patience = r.settings.patience(r.settings.validity())
	}
	r.renewing, r.began, r.retry = false, start, time.Time{}
	r.setTimer()
	return patience, false
}

// finish stops the renewal, and records why the context must be cancelled. The caller must hold mu, and must call
// cancelIfOver after unlocking it.
func (r *renewal) finish(cause error) {
	r.over = true
	if r.cause == nil {
		r.cause = cause
	}
	r.locker.renewer.Remove(r.timer)
}

// lose marks the lock as lost. The caller must hold mu, and must call cancelIfOver after unlocking it.
func (r *renewal) lose(reason error, now time.Time) {
	if r.over || r.lost != nil {
		return
	}
	r.lost, r.lostAt = reason, now
	if !errors.Is(reason, ErrLost) {
		r.lost = r.lock.failed(ErrLost, reason)
	}
	if r.cause == nil {
		r.cause = r.lost
	}
	r.locker.renewer.Remove(r.timer)
	if len(r.settings.hooks) > 0 {
		r.locker.background.Go(r.reportLoss)
	}
}

// checkDeadlines marks the lock as lost if it has expired by the given time. If the limit of WithMaxHold is reached,
// checkDeadlines sets r.cause to ErrMaxHold. The caller must hold mu, and must call cancelIfOver after unlocking it.
func (r *renewal) checkDeadlines(now time.Time) {
	switch expired := r.deadline().Passed(now); {
	case r.over || r.lost != nil:
	case expired && r.err != nil:
		r.lose(r.err, now)
	case expired:
		r.lose(dropin.ErrExpired, now)
	case r.cause == nil && r.exceedsMaxHold(now):
		r.cause = ErrMaxHold
	}
}

// exceedsMaxHold reports whether the limit of WithMaxHold is reached at the given time. The caller must hold mu.
func (r *renewal) exceedsMaxHold(now time.Time) bool {
	return !r.maxHoldEnd.IsZero() && r.maxHoldEnd.Passed(now)
}

// cancelIfOver cancels the context and the requests if r.cause is set. r may be nil.
func (r *renewal) cancelIfOver() {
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

// checkClock reads the clock, and cancels the context if the lock has expired or the limit of WithMaxHold is reached.
// It reports whether the lock is lost.
func (r *renewal) checkClock() (lost bool) {
	r.mu.Lock()
	r.checkDeadlines(r.now())
	lost = r.lost != nil
	r.mu.Unlock()
	r.cancelIfOver()
	return lost
}

// interrupted reports whether the lock was lost, or the limit of WithMaxHold was reached, before the work ended.
func (r *renewal) interrupted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lost != nil || r.cause == ErrMaxHold
}

// reportLoss sends a Lost event to the hooks if the lock is lost. Later calls do nothing.
func (r *renewal) reportLoss() {
	r.mu.Lock()
	if r.lost == nil || r.reported {
		r.mu.Unlock()
		return
	}
	r.reported = true
	lost, held := r.lost, r.lock.takeHeld(r.lostAt) // in one step, or the event of the release could take the duration
	r.mu.Unlock()
	r.lock.reportLost(context.WithoutCancel(r.caller), held, lost)
}
