package renewer

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/scope"
)

// This file contains the requests of a Renewal.

// A failed renewal is retried after retryPace on average, as often as waiting clients ask. If a server returns without the
// key, the holder thus notices the loss about when the next client acquires the lock. With many locks, that pace would burden
// the server and the program, so the pause is at least retryShare times the number of the Locker's locks.
const (
	retryPace  = 100 * time.Millisecond
	retryShare = 500 * time.Microsecond
)

// pace returns the mean time between two tries of a renewal with the given node timeout.
func (g *Group) pace(timeout time.Duration) time.Duration {
	wanted := max(retryPace, time.Duration(g.renewer.Len())*retryShare)
	longest := max(timeout/2, time.Millisecond) // a short expiry must leave time for several tries
	return min(wanted, longest)
}

// renew extends the lock once. It does nothing if the renewal has stopped, or if the application has just called Extend.
func (r *Renewal) renew() {
	r.mu.Lock()
	if r.cause != working || r.left(r.due()) > 0 { // the request is no longer needed
		r.renewing = false
		r.setTimer()
		r.mu.Unlock()
		return
	}
	// Ignore a cancellation of the caller's context: Do must keep renewing the lock until its function returns.
	if r.requests == nil {
		r.requests, r.stop = context.WithCancel(scope.ForRenewals(context.WithoutCancel(r.caller)))
	}
	ctx := r.requests
	remaining := r.left(r.deadline().Time())
	r.mu.Unlock()
	admission := r.group.Gate.Enter(remaining)
	if overdue := r.waitAtGate(ctx, admission, remaining); overdue {
		ctx = scope.ForOverdueRenewal(ctx)
	}
	if ctx.Err() != nil { // the renewal has stopped for good
		r.group.Gate.Leave(admission, false)
		return
	}
	start := r.now() // Exclusion: read before sending, so that the lock expires here first (S3)
	limits, alone := r.beginRequest(start)
	answered := r.warnIfUnanswered(ctx, start, limits)
	e := r.lease.Extend(ctx, start, limits, lease.ByClock)
	r.Record(e)
	if e.Failure != nil {
		e.Failure = r.explainBacklog(e.Failure)
	}
	r.group.Gate.Leave(admission, e.Failure == nil)
	answered()
	if counts := r.endRequest(ctx, e, alone); counts {
		r.observer.Extended(ctx, e)
	}
}

// beginRequest returns the limits of a request that begins at the given time, and whether the next request must wait
// for its end. On a single node, requests keep their schedule and overlap. Otherwise, the lock would be lost if two
// answers in a row took half of its validity each. In a lane, the second request would only wait for the first, and
// among many requests, it would lengthen their backlog.
func (r *Renewal) beginRequest(start time.Time) (limits request.Limits, alone bool) {
	s := r.settings()
	limits = r.lease.WhileValid(s.Expiry)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running++
	if r.running > 1 { // the earlier request may still prolong the validity
		limits = s.Limits(s.Validity())
	}
	if limits.Hard || !r.lease.CanOverlap() || r.group.Gate.Len() >= many {
		return limits, true
	}
	r.renewing = false
	r.began = start
	r.retry = time.Time{}
	r.setTimer()
	return limits, false
}

// Record takes note of an extension, which can also be the application's own. If the lock is gone, Record stops the work.
func (r *Renewal) Record(e lease.Extension) {
	r.mu.Lock()
	defer r.unlockAndAnnounce()
	switch {
	case e.Gone:
		r.lease.Drop()
		r.lose(r.now(), e.Failure)
	case e.Failure == nil && !r.superseded(e):
		r.failure = nil
		r.retry = time.Time{}
		r.setTimer()
	}
}

// endRequest schedules the next request, and reports whether the result e still matters.
func (r *Renewal) endRequest(ctx context.Context, e lease.Extension, alone bool) (counts bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running--
	if alone {
		r.renewing = false
	}
	counts = ctx.Err() == nil && (alone || !r.superseded(e))
	if counts && e.Failure != nil {
		pace := r.group.pace(r.settings().Timeout())
		r.failure = e.Failure
		r.retry = r.now().Add(pace/2 + r.timer.machine.N(pace))
	}
	r.setTimer()
	return counts
}

// superseded reports whether an extension that began after e has succeeded.
func (r *Renewal) superseded(e lease.Extension) bool { return r.lease.Since().After(e.Start) }
