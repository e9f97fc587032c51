package line

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/restart"
)

// This file lets a call outwait the pause after a restart or a failover: see package restart.

// The calls that outwait a pause begin again at random times, so that they do not need a connection each. The delay is at most
// tryEvery, and at most 1/spreadShare of their wait.
const spreadShare = 16

// A serverPause is the time in which the servers that a call needs have no vote. The zero value is over.
type serverPause struct {
	period
	cause       restart.Cause
	certain     bool // see [lease.Lock.PauseOf]
	countsTries bool // the call uses up its tries meanwhile, as it would in redsync

	// givesUp is zero unless a nested call has met the pause after a restart. That pause is then a failure like any other, and
	// the call makes its last try at this time at the latest.
	givesUp time.Time
}

// patience returns [restart.Call.PatientUntil] for a try that begins now. If all the tries of a call take twice the short pause,
// it makes that pause however few of them are left. Its last try waits for the end of the pause.
//
// Exclusion: the call that has waited longest has the fewest tries left, and is the first to ask a new master.
func (c *call) patience() time.Time {
	const needs = 2 * restart.ShortPause
	if c.triesTake < needs {
		return c.patientUntil
	}
	const forAnswer = restart.ShortPause / 2
	return latest(c.patientUntil, earliest(time.Now().Add(needs+forAnswer), c.end, c.span.deadline))
}

// latest returns the later of two times.
func latest(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// recordPause updates c.pause after the try o.
func (c *call) recordPause(o *lease.Outcome) {
	c.pause = serverPause{}
	met, certain := c.lock.PauseOf(o)
	if met == nil || met.Rest() == 0 {
		return
	}
	restarted := met.Cause == restart.Restart
	if until := c.line.nestedUntil(c.lock, c.patientUntil); restarted && !until.IsZero() {
		c.pause.givesUp = until
		return
	}
	left := met.Rest()
	spread := c.lock.Machine.N(min(left/spreadShare, tryEvery) + 1)
	c.pause = serverPause{period: periodOf(left + spread), cause: met.Cause, certain: certain, countsTries: !restarted && c.lock.CountsTries()}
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
	if w.rules.Paused == w.call.pause.cause {
		return
	}
	w.leaveProcess()
	w.rules.Paused = w.call.pause.cause
	w.membership.enter(ctx, "")
}
