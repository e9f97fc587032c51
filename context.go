package redlatch

import (
	"context"
	"errors"
	"slices"
	"time"
)

// FromContext returns the Mutex of the lock that ctx belongs to, or nil if ctx does not belong to a lock. A context
// belongs to a lock if it comes from [Locker.Do], [Locker.Lead] or [Held.Context], or is derived from such a context.
// If ctx belongs to several nested locks, FromContext returns the Mutex of the innermost lock.
//
// FromContext(ctx).Fence() returns the fencing token of the lock.
func FromContext(ctx context.Context) *Mutex {
	if h := holdOf(ctx); h != nil {
		return h.lease.mutex
	}
	return nil
}

type holdKey struct{}

// holdOf returns the *hold from which ctx is derived, or nil. If locks are nested, it returns the innermost *hold.
func holdOf(ctx context.Context) *hold {
	h, _ := ctx.Value(holdKey{}).(*hold)
	return h
}

// Err implements [context.Context]. It checks the clock, because the timer may fire late.
func (h *hold) Err() error {
	if err := h.Context.Err(); err != nil {
		return err
	}
	h.checkClock()
	return h.Context.Err()
}

// Value implements [context.Context].
func (h *hold) Value(key any) any {
	if key == (holdKey{}) {
		return h
	}
	return h.Context.Value(key)
}

// end stops the renewals and releases the lock. It returns the errors that concern the lock, such as ErrLost. Pass true
// if the caller's work has succeeded: the servers then keep the lock for as long as WithMinHold requires.
func (h *hold) end(done bool) []error {
	m := h.lease.mutex
	m.mu.Lock()
	now := m.machine.Now() // read after fn has returned, to notice if the lock expired just before that
	h.checkDeadlines(now)
	unlocked, lost := h.over, h.lost != nil
	var reasons []error
	if !h.maxHoldEnd.IsZero() && h.maxHoldEnd.Passed(now) {
		reasons = append(reasons, ErrMaxHold)
	}
	if lost {
		reasons = append(reasons, h.lost)
	}
	h.finish(errReleased) // ends the renewals
	m.mu.Unlock()
	h.cancelIfOver() // cancel first: after the release, another client can acquire the lock
	h.reportLoss()
	if unlocked {
		if done && len(reasons) == 0 && h.remainingMinHold() > 0 {
			reasons = append(reasons, ErrNotRetained)
		}
		return reasons
	}
	ctx := context.WithoutCancel(h.caller)
	if lost {
		ctx = h // h is already cancelled, so unlock does not wait for nodes that do not answer
	}
	retain := time.Duration(0)
	if done && len(reasons) == 0 {
		retain = h.remainingMinHold()
	}
	err := m.unlock(ctx, h.lease, retain)
	// It is not an error if the lock expired during the release, because the work had already finished by then.
	expired := errors.Is(err, ErrLost) && retain == 0 && !h.lease.Valid()
	if err != nil && !lost && !expired {
		reasons = append(reasons, err)
	}
	return reasons
}

// remainingMinHold returns how much longer the servers must keep the lock to satisfy WithMinHold. It returns 0 if the
// lock must be released now.
func (h *hold) remainingMinHold() time.Duration {
	m := h.lease.mutex
	if m.minHold == 0 {
		return 0
	}
	// Use the monotonic clock: a jump of the wall clock could release the lock too early, and another client would
	// repeat the work. The monotonic clock can stop while the machine is suspended. That does little harm here: after a
	// long suspension, the lock would have expired, and this code would not run.
	rest := m.minHold - m.machine.Now().Sub(h.lease.acquired)
	if rest < time.Millisecond { // the shortest expiry of a key is a millisecond
		return 0
	}
	return rest
}

// joinErrors returns the error of Do or Release. It combines err, which the caller's function has returned, with the
// errors that concern the lock, such as ErrLost.
func (h *hold) joinErrors(reasons []error, err error) error {
	// If the function has returned context.Cause(ctx), err already contains one of the reasons. Drop the duplicate.
	reasons = slices.DeleteFunc(reasons, func(reason error) bool { return errors.Is(err, reason) })
	if len(reasons) == 0 {
		return err
	}
	if err != nil {
		reasons = append(reasons, err)
	}
	if first, ok := reasons[0].(*failure); ok { // merge the lists of reasons, so that the text is easier to read
		reasons = slices.Concat(first.reasons, reasons[1:])
		return &failure{lock: first.lock, reasons: reasons, origin: first.origin}
	}
	return h.lease.mutex.failed(reasons...)
}
