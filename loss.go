package redlatch

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// showsLoss reports whether err, the result of a release, shows that the work has run without the lock.
func (l *acquisition) showsLoss(ending lease.Ending, err error) bool {
	if !errors.Is(err, ErrLost) {
		return false
	}
	if ending.AfterWork && ending.Retain == 0 {
		return l.Lease.Valid() // a lock that has expired during its release has outlasted the work
	}
	return true
}

// reportLoss sends the Lost event of l. Both a renewal and the release can find the loss, so only the first
// call counts.
func (l *acquisition) reportLoss(ctx context.Context, at time.Time, err error) {
	m := l.mutex
	m.mu.Lock()
	if l.lossReported {
		m.mu.Unlock()
		return
	}
	l.lossReported = true
	held := l.takeHeld(at) // in one step, or the event of the release could take the duration
	m.mu.Unlock()

	e := Event{Kind: Lost, Held: held, Err: err}
	e.setLock(l)
	m.notify(ctx, e)
}

// hasReportedLoss reports whether a renewal or the release has found the lock lost.
func (l *acquisition) hasReportedLoss() bool {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	return l.lossReported
}
