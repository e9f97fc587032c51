package redlatch

import (
	"context"
	"errors"
	"slices"
)

// Do acquires the lock with the given name, calls fn, and releases the lock when fn returns, panics, or calls
// runtime.Goexit. While fn runs, Do renews the lock whenever a third of its expiry has passed. After fn has returned,
// Do waits for the servers to confirm the release, within the limits of [WithNodeTimeout]. Once ctx has ended, that wait
// lasts for about 400 ms. The name of the lock is also the name of its key on the servers.
// A nil ctx means context.Background.
//
// The context of fn is derived from ctx. Pass it to [FromContext] to get the lock's Mutex. Do cancels the context of fn
// with one of these causes:
//
//	the cause of ctx  ctx has ended; Do still holds the lock until fn returns
//	ErrLost           the lock is lost; see also WithGrace
//	ErrMaxHold        the limit of WithMaxHold is reached; Do no longer renews the lock
//	ErrNotHeld        fn has returned, or the Mutex of the lock was unlocked
//
// If the lock is lost, Do cancels the context before another client can acquire the lock. The package documentation
// lists the conditions of this guarantee. A timer in this process cancels the context, so a server that hangs cannot
// delay the cancellation. The timer fires as soon as either the monotonic clock or the wall clock shows that the lock
// has expired.
//
// If the lock expires while the process is paused, Do cancels the context as soon as the process resumes. The Err
// method of fn's context checks the clock, so it reports that the lock has expired even before the timer fires.
// Contexts that are derived from fn's context do not check the clock. Goroutines that fn starts must end before fn
// returns.
//
// As long as the lock is valid, Do waits for the answer to a renewal, and retries a renewal that has failed. If a renewal
// finds the lock's key on too few servers, the lock is lost, and Do cancels the context at once. It is safe for fn to
// call [Mutex.Extend].
//
// If Do cannot acquire the lock, it returns the error of [Mutex.Lock] without calling fn. While the servers are down, Do
// retries until ctx ends or the time of [WithMaxWait] has passed, and its error matches [ErrNoQuorum]. If Do has acquired
// the lock, its error can match one or more of these errors:
//
//	the error of fn  returned unchanged if nothing else has failed
//	ErrLost          the lock was lost before fn returned; another client may have acquired it while fn was running
//	ErrMaxHold       fn took longer than WithMaxHold allows
//	ErrNotRetained   fn has returned nil, but the servers have not confirmed that they keep the lock (WithMinHold)
//
// If fn uses another lock, its error can match [ErrTaken] too.
//
// Even if Do returns an error, fn may have finished its work. If too few servers confirm the release, Do does not
// return an error. Instead, hooks receive a [ReleaseFailed] event. Other clients may then have to wait until the lock
// has expired.
//
// With [WithValue], Do takes over a lock that another process has acquired, instead of waiting for it.
//
// Locks are not reentrant: if fn calls Do with its context and the same name, the inner call returns [ErrConfig]
// instead of deadlocking. Also, fn must not call [Locker.Close], which waits for fn to return.
func (l *Locker) Do(ctx context.Context, name string, fn func(context.Context) error, options ...Option) error {
	_, err := l.NewMutex(name, options...).do(orBackground(ctx), fn)
	return err
}

// do implements Do. It also returns the context of fn, or nil if the call has failed before the work could begin.
func (m *Mutex) do(ctx context.Context, fn func(context.Context) error) (*lockContext, error) {
	if fn == nil {
		return nil, m.failed(badConfig("the function is nil"))
	}
	// Count this call as running, so that a concurrent Close waits for it.
	m.locker.background.Begin() // before m.obtain checks whether the Locker is closed
	defer m.locker.background.End()
	call := m.locker.begin(ctx)
	defer call.End()
	l, err := m.obtain(call)
	if err != nil {
		return nil, err
	}
	c, err := newLockContext(call.Work(), call, l)
	if err != nil {
		return nil, err
	}
	return c, c.run(fn)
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
	}
	returned = true
	return err
}

// withoutNotReleased removes the error of an unconfirmed release, which does not affect the caller's work. The hooks still
// receive that error, and the lock expires on its own.
func withoutNotReleased(reasons []error) []error {
	return slices.DeleteFunc(reasons, func(reason error) bool { return errors.Is(reason, ErrNotReleased) })
}
