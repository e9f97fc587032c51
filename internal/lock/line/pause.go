package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// This file lets a call outwait the pause after a restart or a failover: see package restart.

// The calls that outwait a pause begin again at random times, so that they do not need a connection each. The delay is at most
// tryEvery, and at most 1/spreadShare of their wait.
const spreadShare = 16

// A serverPause is the time in which the servers that a call needs have no vote. The zero value is over.
type serverPause struct {
	period
	certain bool // see [lease.Lock.PauseLeft]
}

// serverPauseOf returns the pause that the try o has met.
func serverPauseOf(lock *lease.Lock, o *lease.Outcome) serverPause {
	left, certain := lock.PauseLeft(o)
	if left == 0 {
		return serverPause{}
	}
	spread := lock.Machine.N(min(left/spreadShare, tryEvery) + 1)
	return serverPause{periodOf(left + spread), certain}
}

// nextTry returns when a call asks again during the pause.
func (p serverPause) nextTry() time.Time {
	if p.certain {
		return p.end
	}
	return earliest(p.end, time.Now().Add(tryEvery))
}

// stepAside makes way for the calls that have a shorter pause, or none. The goroutine leaves the wait queues of the nodes, and
// moves to another queue of its process, where it stays after the pause.
func (w *waiter) stepAside(ctx context.Context) {
	w.leaveNodes(ctx)
	if !w.rules.Paused {
		w.changeQueue(ctx, true)
	}
}

// spareOuterLocks ends the wait for a pause that would use up a lock which the goroutine may hold. Like a call with a short
// deadline, the call then goes on after a failover, and fails after a restart. The result tells when to call spareOuterLocks
// again, and is zero if there is no need.
//
// Exclusion: otherwise, the outer lock would get a second holder, although the servers may have lost nothing.
func (w *waiter) spareOuterLocks(ctx context.Context) (again time.Time) {
	if !w.call.pause.lasts() {
		return time.Time{}
	}
	limit := w.line.pauseLimit(w.call.lock, w.rules.Span.since)
	switch {
	case limit.IsZero(), time.Now().Before(limit):
		return limit
	case w.call.patientUntil.IsZero(): // the pause applies to all calls
		w.tries.stop()
	default:
		w.call.losePatience()
		w.tries.resume()
		w.stepBack(ctx)
	}
	return time.Time{}
}

// stepBack undoes the move of [waiter.stepAside], so that the goroutine does not wait behind the calls that still pause.
func (w *waiter) stepBack(ctx context.Context) {
	if w.rules.Paused && w.membership.inQueue() {
		w.changeQueue(ctx, false)
	}
}

// changeQueue moves the goroutine to the queue of the paused calls of its process, or to that of the others.
func (w *waiter) changeQueue(ctx context.Context, paused bool) {
	w.leaveProcess()
	w.rules.Paused = paused
	w.membership.enter(ctx, "")
}
