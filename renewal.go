package redlatch

import (
	"context"
	"time"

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
