package redlatch

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/machine"
	"github.com/redlatch/redlatch/internal/renewer"
	"github.com/redlatch/redlatch/pool"
)

// renewOrCancel starts a renewal if one is due, and cancels the context if the lock has expired or the limit of
// WithMaxHold is reached. It then sets the timer again. The Renewer calls renewOrCancel for all locks in turn, so
// renewOrCancel must not block.
func (h *hold) renewOrCancel() {
	m := h.lease.mutex
	m.mu.Lock()
	h.checkDeadlines(m.machine.Now())
	if h.renews() && m.machine.Left(h.renewal()) <= 0 {
		h.renewing = true
		m.locker.background.Go(h.renew)
	}
	h.setTimer()
	m.mu.Unlock()
	h.cancelIfOver()
}

// renews reports whether a new renewal may start. The caller must hold h.lease.mutex.mu.
func (h *hold) renews() bool { return h.cause == nil && !h.renewing && !h.abandoned.Load() }

// renewal returns the time of the next renewal. The caller must hold h.lease.mutex.mu.
func (h *hold) renewal() time.Time {
	if !h.retry.IsZero() {
		return h.retry
	}
	if h.began.After(h.lease.since) {
		return h.began.Add(h.lease.mutex.expiry / 3)
	}
	return h.lease.since.Add(h.lease.mutex.expiry / 3)
}

// setTimer makes the Renewer call renewOrCancel when the next renewal is due, or when the context must be cancelled,
// whichever is earlier. The caller must hold h.lease.mutex.mu.
func (h *hold) setTimer() {
	m := h.lease.mutex
	left := m.machine.Left(h.lease.until.Before(m.grace).Time())
	if h.cause == nil && !h.maxHoldEnd.IsZero() {
		left = min(left, m.machine.Left(h.maxHoldEnd.Time()))
	}
	if h.renews() {
		left = min(left, m.machine.Left(h.renewal()))
	}
	m.locker.renewer.Due(h.timer, left)
}

// renewed records that the lock was extended, in the background or by Extend. The caller must hold h.lease.mutex.mu.
func (h *hold) renewed() {
	h.err, h.retry = nil, time.Time{}
	h.setTimer()
}

// renew extends the lock once. It does nothing if renewals have stopped, or if the application has just called Extend.
func (h *hold) renew() {
	m := h.lease.mutex
	m.mu.Lock()
	if h.cause != nil || m.machine.Left(h.renewal()) > 0 { // the renewal is no longer needed
		h.renewing = false
		h.setTimer()
		m.mu.Unlock()
		return
	}
	// Ignore a cancellation of the caller's context: Do must keep renewing the lock until its function returns.
	if h.renewals == nil {
		h.renewals, h.stop = context.WithCancel(context.WithoutCancel(h.caller))
	}
	ctx := h.renewals
	remaining := m.machine.Left(h.lease.until.Before(m.grace).Time())
	m.mu.Unlock()
	turn := m.locker.gate.Enter(remaining)
	h.awaitTurn(ctx, turn, remaining)
	if ctx.Err() != nil { // the renewals have stopped for good
		m.locker.gate.Leave(turn, false)
		return
	}
	start := m.machine.Now() // read before sending, so that the lock expires here earlier than on the nodes (S3)
	patience, alone := h.beginRenewal(start)
	answered := h.warnIfUnanswered(ctx, start, patience)
	until, err := m.extend(ctx, h.lease, start, patience)
	err = m.explainBacklog(setOp(pool.Extend, err))
	m.locker.gate.Leave(turn, err == nil)
	answered()
	m.mu.Lock()
	h.renewing, h.running = h.renewing && !alone, h.running-1
	superfluous := h.cause != nil && ctx.Err() != nil || !alone && h.lease.since.After(start)
	if err != nil && !superfluous {
		pace := max(m.timeout()/2, time.Millisecond)
		h.err, h.retry = err, m.machine.Now().Add(pace/2+m.machine.N(pace))
	}
	h.setTimer()
	m.mu.Unlock()
	if !superfluous {
		m.notifyExtend(ctx, start, h.lease, until, err)
	}
}

// beginRenewal returns the Patience of a renewal that begins at the given time, and whether the next renewal must wait
// for its end. On a single node, renewals keep their schedule and overlap. Otherwise, the lock would be lost if two
// answers in a row took half of its validity each. In a lane, the second renewal would only wait for the first, and
// among many renewals, it would lengthen their backlog.
func (h *hold) beginRenewal(start time.Time) (patience time.Duration, alone bool) {
	m := h.lease.mutex
	patience = h.lease.patience(m.expiry)
	m.mu.Lock()
	defer m.mu.Unlock()
	if h.running++; patience == 0 || !m.locker.nodes.Direct || m.locker.gate.Len() >= manyRenewals {
		return patience, true
	}
	if h.running > 1 { // the earlier renewal may still prolong the validity
		patience = m.patience(m.validity())
	}
	h.renewing, h.began, h.retry = false, start, time.Time{}
	h.setTimer()
	return patience, false
}

// A hold keeps an acquired lock alive by renewing it in the background. It is also the context that Do passes to its
// function and that [Held.Context] returns.
type hold struct {
	// The embedded context is cancelled when cancel is called, or when the caller's context ends. Embedding it lets the
	// context package cancel derived contexts without extra goroutines.
	context.Context
	cancel context.CancelCauseFunc

	lease      *lease
	caller     context.Context
	timer      *renewer.Lock    // calls renewOrCancel when a renewal or a cancellation is due
	maxHoldEnd machine.Deadline // when the limit of WithMaxHold is reached; zero without a limit

	abandoned atomic.Bool // the Held was garbage collected, so the lock is no longer renewed

	// The fields below are guarded by lease.mutex.mu.
	cause    error              // why the context must be cancelled; nil if there is no reason yet
	lost     error              // why the lock is lost, as an error that matches ErrLost; nil if the lock is not lost
	lostAt   time.Time          // when the loss was noticed
	reported bool               // the hooks have received the Lost event, or are receiving it
	over     bool               // the function has returned, or the lock was released
	renewing bool               // a renewal is about to start, or is running and must not be overlapped
	running  int                // the number of renewals that wait for answers
	began    time.Time          // when the latest of them began, if the next renewal may overlap it
	renewals context.Context    // the context of the renewals; nil before the first one
	stop     context.CancelFunc // cancels that context
	retry    time.Time          // when to retry a failed renewal; zero if the latest renewal has succeeded
	err      error              // the error of the latest renewal; nil if the renewal has succeeded
}

var _ context.Context = (*hold)(nil)

// startRenewal begins to renew the lock l, which the caller has just acquired.
func (m *Mutex) startRenewal(ctx context.Context, l *lease) *hold {
	h := &hold{lease: l, caller: ctx}
	h.timer = renewer.NewLock(m.machine, h.renewOrCancel)
	h.Context, h.cancel = context.WithCancelCause(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.maxHold > 0 {
		h.maxHoldEnd = machine.NewDeadline(m.machine.Now().Add(m.maxHold))
	}
	switch {
	case m.lease != l:
		h.lose(errReplaced, m.machine.Now())
	case !l.held: // another goroutine has already unlocked the Mutex
		h.cause, h.over = errReleased, true
	default:
		l.hold = h
		m.locker.renewer.Add(h.timer)
		h.setTimer()
	}
	return h
}

func (h *hold) isLost() bool {
	h.checkClock()
	h.lease.mutex.mu.Lock()
	defer h.lease.mutex.mu.Unlock()
	return h.lost != nil
}

// finish stops renewing the lock, and records why the context must be cancelled. The caller must hold h.lease.mutex.mu,
// and must call cancelIfOver after unlocking it.
func (h *hold) finish(cause error) {
	h.over = true
	if h.cause == nil {
		h.cause = cause
	}
	h.lease.hold = nil
	h.lease.mutex.locker.renewer.Remove(h.timer)
}

// lose marks the lock as lost. The caller must hold h.lease.mutex.mu, and must call cancelIfOver after unlocking it.
func (h *hold) lose(reason error, now time.Time) {
	if h.over || h.lost != nil {
		return
	}
	h.lost, h.lostAt = reason, now
	if !errors.Is(reason, ErrLost) {
		h.lost = h.lease.mutex.failed(ErrLost, reason)
	}
	if h.cause == nil {
		h.cause = h.lost
	}
	locker := h.lease.mutex.locker
	locker.renewer.Remove(h.timer)
	if len(h.lease.mutex.hooks) > 0 {
		locker.background.Go(h.reportLoss)
	}
}

// checkDeadlines marks the lock as lost if it has expired by the given time. If the limit of WithMaxHold is reached,
// checkDeadlines sets h.cause to ErrMaxHold. The caller must hold h.lease.mutex.mu, and must call cancelIfOver after
// unlocking it.
func (h *hold) checkDeadlines(now time.Time) {
	switch l := h.lease; {
	case h.over || h.lost != nil:
	case l.until.Before(l.mutex.grace).Passed(now) && h.err != nil:
		h.lose(h.err, now)
	case l.until.Before(l.mutex.grace).Passed(now):
		h.lose(dropin.ErrExpired, now)
	case h.cause == nil && !h.maxHoldEnd.IsZero() && h.maxHoldEnd.Passed(now):
		h.cause = ErrMaxHold
	}
}

// cancelIfOver cancels the context and the renewals if h.cause is set. h may be nil.
func (h *hold) cancelIfOver() {
	if h == nil {
		return
	}
	h.lease.mutex.mu.Lock()
	cause, stop := h.cause, h.stop
	h.lease.mutex.mu.Unlock()
	if cause == nil {
		return
	}
	h.cancel(cause)
	if stop != nil {
		stop()
	}
}

// checkClock reads the clock, and cancels the context if the lock has expired or the limit of WithMaxHold is reached.
func (h *hold) checkClock() {
	m := h.lease.mutex
	m.mu.Lock()
	h.checkDeadlines(m.machine.Now())
	m.mu.Unlock()
	h.cancelIfOver()
}

// reportLoss sends a Lost event to the hooks if the lock is lost. Later calls do nothing.
func (h *hold) reportLoss() {
	m := h.lease.mutex
	m.mu.Lock()
	lost, reported := h.lost, h.reported
	h.reported = h.reported || lost != nil
	m.mu.Unlock()
	if lost != nil && !reported {
		m.notifyLost(context.WithoutCancel(h.caller), h)
	}
}
