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
	if w.rules.Paused {
		return
	}
	w.leaveProcess()
	w.rules.Paused = true
	w.membership.enter(ctx, "")
}
