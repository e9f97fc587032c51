package redlatch

import (
	"context"
	"errors"
	"slices"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/scope"
)

// Do acquires the lock with the given name, calls fn, and releases the lock when fn returns or panics. While fn runs, Do
// renews the lock in the background. The name is the lock's key on the servers.
//
// Do waits for the lock until ctx ends, unless [WithMaxWait] or [WithNoWait] limits the wait. If Do cannot acquire the
// lock, it does not call fn, and returns the error of [Mutex.Lock], such as [ErrTaken] or [ErrNoQuorum].
//
// The context of fn is derived from ctx. If the lock is lost, Do cancels that context before another client can acquire
// the lock, and fn must return promptly. That guarantee does not cover a paused process, or a server that loses the key:
// see the package documentation. Goroutines that fn starts must end before fn returns.
//
// After fn has run, the error can match one or more of these:
//
//	the error of fn  unchanged if nothing else has failed, except that it never matches ErrTaken
//	ErrLost          the lock was lost before fn returned
//	ErrMaxHold       fn took longer than WithMaxHold allows
//	ErrNotRetained   the servers have not confirmed WithMinHold
//
// Even after an error, fn may have finished its work.
//
// Locks are not reentrant: a call for the same lock with the context of fn returns [ErrConfig]. With a context from
// [context.WithoutCancel], the call waits for the release instead, so fn must not wait for that call. Nor must fn call
// [Locker.Close]. [The reference] describes renewal, cancellation and the release in detail.
//
// [The reference]: https://github.com/redlatch/redlatch/blob/main/docs/reference.md#renewal-cancellation-and-release
func (l *Locker) Do(ctx context.Context, name string, fn func(context.Context) error, options ...Option) error {
	_, err := l.NewMutex(name, options...).do(orBackground(ctx), fn)
	return err
}

// do implements Do. It also returns the context of fn, or nil if the call has failed before the work could begin.
func (m *Mutex) do(ctx context.Context, fn func(context.Context) error) (*lockContext, error) {
	if fn == nil {
		return nil, m.failed(errNilFunction)
	}
	// Count this call as running, so that a concurrent Close waits for it.
	m.locker.background.Begin() // before m.enter checks whether the Locker is closed
	defer m.locker.background.End()
	call := m.locker.begin(ctx)
	defer call.End()
	c, err := m.enter(call.Work(), call)
	if err != nil {
		return nil, err
	}
	return c, c.run(fn)
}

var errNilFunction = badConfig("the function is nil")

// enter acquires the lock, and returns when the work may begin. The result is derived from the context work.
func (m *Mutex) enter(work context.Context, call *scope.CallContext) (*lockContext, error) {
	m.leaveMinHoldToWork()
	if m.enterJob != nil {
		return m.enterJob(m, work, call)
	}
	l, err := m.obtain(call)
	if err != nil {
		return nil, err
	}
	return newLockContext(work, call, l, m.workDelay())
}

// run calls fn, and releases the lock.
func (c *lockContext) run(fn func(context.Context) error) (err error) {
	returned := false
	defer func() {
		reasons := c.end(returned && err == nil)
		if returned { // otherwise fn has panicked or called runtime.Goexit, and Do does not return
			err = c.joinErrors(withoutNotReleased(reasons), err)
		}
	}()
	if !c.isLost() {
		err = fn(c)
		c.failed = err != nil
		err = lease.WithoutTaken(err)
	}
	returned = true
	return err
}

// withoutNotReleased removes the error of an unconfirmed release, which does not affect the caller's work. The hooks still
// receive that error, and the lock expires on its own.
func withoutNotReleased(reasons []error) []error {
	return slices.DeleteFunc(reasons, func(reason error) bool { return errors.Is(reason, ErrNotReleased) })
}
