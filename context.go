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
	if c := lockContextOf(ctx); c != nil {
		return c.lock.lease.mutex
	}
	return nil
}

// A lockContext is the context that Do passes to its function, and that [Held.Context] returns.
type lockContext struct {
	// The embedded context is cancelled by a renewal, or when the caller's context ends. Embedding it lets the context
	// package cancel derived contexts without extra goroutines.
	context.Context

	caller context.Context
	lock   renewedLock
}

type lockContextKey struct{}

// lockContextOf returns the innermost lockContext from which ctx is derived, or nil.
func lockContextOf(ctx context.Context) *lockContext {
	c, _ := ctx.Value(lockContextKey{}).(*lockContext)
	return c
}

// newLockContext begins to renew the lock l, which the caller has just acquired.
func newLockContext(ctx context.Context, l *lease) *lockContext {
	inner, cancel := context.WithCancelCause(ctx)
	c := &lockContext{Context: inner, caller: ctx}
	c.lock.start(ctx, l, cancel)
	return c
}

// Err implements [context.Context]. It checks the clock, because the timer may fire late.
func (c *lockContext) Err() error {
	if err := c.Context.Err(); err != nil {
		return err
	}
	c.isLost()
	return c.Context.Err()
}

// Value implements [context.Context].
func (c *lockContext) Value(key any) any {
	if key == (lockContextKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// isLost checks the clock, and reports whether the lock is lost.
func (c *lockContext) isLost() bool { return c.lock.renewal.checkClock() }

// end stops the renewal and releases the lock. It returns the errors that concern the lock, such as ErrLost. Pass true
// if the caller's work has succeeded: the servers then keep the lock for as long as WithMinHold requires.
func (c *lockContext) end(done bool) []error {
	reasons := c.lock.stop() // cancel first: after the release, another client can acquire the lock
	retain := time.Duration(0)
	if done && len(reasons) == 0 {
		retain = c.lock.lease.remainingMinHold()
	}
	if err := c.lock.release(c, retain); err != nil {
		reasons = append(reasons, err)
	}
	return reasons
}

// joinErrors returns the error of Do or Release. It combines err, which the caller's function has returned, with the
// errors that concern the lock, such as ErrLost.
func (c *lockContext) joinErrors(reasons []error, err error) error {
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
	return c.lock.lease.failed(reasons...)
}
