package redlatch

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/machine"
	"github.com/redlatch/redlatch/internal/renewer"
)

// Do acquires the lock with the given name, calls fn, and releases the lock when fn returns, panics, or calls
// runtime.Goexit. While fn runs, Do renews the lock whenever a third of its expiry has passed. After fn has returned,
// Do waits for the servers to confirm the release, within the limits of [WithNodeTimeout]. The name of the lock is
// also the name of its key on the servers. A nil ctx means context.Background.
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
// If Do cannot acquire the lock, it returns the error of [Mutex.Lock] without calling fn. If Do has acquired the lock,
// its error can match one or more of these errors:
//
//	the error of fn  returned unchanged if nothing else has failed
//	ErrLost          the lock was lost before fn returned; another client may have acquired it while fn was running
//	ErrMaxHold       fn took longer than WithMaxHold allows
//	ErrNotRetained   fn has returned nil, but the servers have not confirmed that they keep the lock (WithMinHold)
//
// Even if Do returns an error, fn may have finished its work. If too few servers confirm the release, Do does not
// return an error. Instead, hooks receive a [ReleaseFailed] event. Other clients may then have to wait until the lock
// has expired.
//
// Locks are not reentrant: if fn calls Do with its context and the same name, the inner call returns [ErrConfig]
// instead of deadlocking. Also, fn must not call [Locker.Close], which waits for fn to return.
func (l *Locker) Do(ctx context.Context, name string, fn func(context.Context) error, options ...Option) error {
	_, err := l.NewMutex(name, options...).do(orBackground(ctx), fn)
	return err
}

// do implements Do. It also returns the *hold that renewed the lock, or nil if the lock was not acquired.
func (m *Mutex) do(ctx context.Context, fn func(context.Context) error) (*hold, error) {
	if fn == nil {
		return nil, m.failed(badConfig("the function is nil"))
	}
	// Count this call as running, so that a concurrent Close waits for it.
	m.locker.background.Begin() // before m.lock checks whether the Locker is closed
	defer m.locker.background.End()
	l, err := m.lock(ctx, m.tries())
	if err != nil {
		return nil, err
	}
	h := m.startRenewal(ctx, l)
	return h, h.run(fn)
}

// Lead elects a leader: it runs fn in one process at a time. Lead waits until this process has acquired the lock, and
// then calls fn. When fn returns, Lead releases the lock, so that another process can become the leader, and returns
// the error of fn. To become a candidate again, call Lead again.
//
// If this process loses the lock, Lead cancels the context of fn before another process can become the leader. Lead
// also cancels the context of fn when the limit of [WithMaxHold] is reached. In both cases, Lead waits for fn to
// return, and then tries to acquire the lock again.
//
// To find out whether this process is still the leader, fn can call the Err method of its context. This method checks
// the clock, and returns an error as soon as the lock has expired.
//
// If Lead cannot acquire the lock, it returns an error that matches [ErrClosed], [ErrConfig] or the error of ctx. With
// [WithNoWait] or [WithMaxWait], the error can also match [ErrTaken]. If too few servers grant the lock, Lead tries
// again. If no retry can succeed, Lead returns an error that matches [ErrNoQuorum] and ErrConfig.
func (l *Locker) Lead(ctx context.Context, name string, fn func(context.Context) error, options ...Option) error {
	ctx = orBackground(ctx)
	l.background.Begin() // so that Close also waits while Lead pauses between two attempts
	defer l.background.End()
	for {
		// Use a new Mutex each time. With a shared Mutex, code that still has the context of an earlier call of fn
		// could read the new fencing token through FromContext.
		m := l.NewMutex(name, options...)
		h, err := m.do(ctx, fn)
		again := errors.Is(err, ErrNoQuorum) && !errors.Is(err, ErrConfig)
		if h != nil {
			again = h.lostLeadership()
		}
		if !again || ctx.Err() != nil {
			return err
		}
		select {
		case <-time.After(m.retryDelay(1)):
		case <-l.closed:
		case <-ctx.Done():
		}
	}
}

// A Held is a lock that [Locker.Hold] has acquired. The lock is renewed until [Held.Release] is called.
type Held struct {
	hold      *hold
	releasing atomic.Bool
	released  chan struct{} // closed when err is set
	err       error         // the result of the first Release
}

// Hold acquires the lock with the given name, and renews it until [Held.Release] is called. Use Hold instead of
// [Locker.Do] if one function acquires the lock and another function releases it.
//
// If ctx ends while Hold waits for the lock, Hold returns an error. Once the lock is acquired, cancelling ctx has no
// effect. The context of the Held has the values of ctx, but is not cancelled with ctx. A nil ctx means
// context.Background.
//
// Hold returns the same errors as [Mutex.Lock]. If a Held is garbage collected before Release was called, its lock is
// no longer renewed, and expires.
func (l *Locker) Hold(ctx context.Context, name string, options ...Option) (*Held, error) {
	ctx = orBackground(ctx)
	m := l.NewMutex(name, options...)
	acquired, err := m.lock(ctx, m.tries())
	if err != nil {
		return nil, err
	}
	h := m.startRenewal(context.WithoutCancel(ctx), acquired)
	if h.isLost() {
		return nil, h.joinErrors(h.end(false), nil)
	}
	held := &Held{hold: h, released: make(chan struct{})}
	runtime.AddCleanup(held, func(h *hold) { h.abandoned.Store(true) }, h)
	return held, nil
}

// Context returns a context that is cancelled when the lock is lost or released, or when the limit of [WithMaxHold] is
// reached. If the lock is lost, the context is cancelled before another client can acquire the lock.
func (h *Held) Context() context.Context { return h.hold }

// Fence returns the fencing token of the lock: see [Mutex.Fence].
func (h *Held) Fence() uint64 { return h.hold.lease.fence }

// Until returns the time until which the lock is valid. Each renewal sets a later time. See also [Mutex.Until].
func (h *Held) Until() time.Time { return h.hold.lease.mutex.Until() }

// Release cancels the context of the Held and releases the lock. With [WithMinHold], the servers keep the lock until
// the minimum duration has passed. Release waits for the servers to confirm the request, within the limits of
// [WithNodeTimeout]. Later calls do nothing, and return the error of the first call.
//
// The error is nil, or matches [ErrLost], [ErrMaxHold], [ErrNotReleased] or [ErrNotRetained]. A [Hook] must not call
// Release: the call would never return, because Release waits for the hooks.
func (h *Held) Release() error {
	if h.releasing.CompareAndSwap(false, true) {
		h.err = h.hold.joinErrors(h.hold.end(true), nil)
		close(h.released)
	}
	<-h.released
	return h.err
}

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

// A hold keeps an acquired lock alive by renewing it in the background. It is also the context that Do passes to its
// function and that [Held.Context] returns.
type hold struct {
	// The embedded context is cancelled when cancel is called, or when the caller's context ends. Embedding it lets the
	// context package cancel derived contexts without extra goroutines.
	context.Context
	cancel context.CancelCauseFunc

	lease      *lease
	caller     context.Context
	timer      *renewer.Lock    // calls renewOrCancel when a renewal or a cancellation is due
	maxHoldEnd machine.Deadline // when the limit of WithMaxHold is reached; zero without a limit

	abandoned atomic.Bool // the Held was garbage collected, so the lock is no longer renewed

	// The fields below are guarded by lease.mutex.mu.
	cause    error              // why the context must be cancelled; nil if there is no reason yet
	lost     error              // why the lock is lost, as an error that matches ErrLost; nil if the lock is not lost
	lostAt   time.Time          // when the loss was noticed
	reported bool               // the hooks have received the Lost event, or are receiving it
	over     bool               // the function has returned, or the lock was released
	renewing bool               // a renewal is about to start, or is running and must not be overlapped
	running  int                // the number of renewals that wait for answers
	began    time.Time          // when the latest of them began, if the next renewal may overlap it
	renewals context.Context    // the context of the renewals; nil before the first one
	stop     context.CancelFunc // cancels that context
	retry    time.Time          // when to retry a failed renewal; zero if the latest renewal has succeeded
	err      error              // the error of the latest renewal; nil if the renewal has succeeded
}

var _ context.Context = (*hold)(nil)

// startRenewal begins to renew the lock l, which the caller has just acquired.
func (m *Mutex) startRenewal(ctx context.Context, l *lease) *hold {
	h := &hold{lease: l, caller: ctx}
	h.timer = renewer.NewLock(m.machine, h.renewOrCancel)
	h.Context, h.cancel = context.WithCancelCause(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.maxHold > 0 {
		h.maxHoldEnd = machine.NewDeadline(m.machine.Now().Add(m.maxHold))
	}
	switch {
	case m.lease != l:
		h.lose(errReplaced, m.machine.Now())
	case !l.held: // another goroutine has already unlocked the Mutex
		h.cause, h.over = errReleased, true
	default:
		l.hold = h
		m.locker.renewer.Add(h.timer)
		h.setTimer()
	}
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

// run calls fn, and releases the lock.
func (h *hold) run(fn func(context.Context) error) (err error) {
	returned := false
	defer func() {
		reasons := h.end(returned && err == nil)
		if returned { // otherwise fn has panicked or called runtime.Goexit, and Do does not return
			// Do does not return an error for an unconfirmed release, because the work was done while the lock was
			// held. The hooks still receive the error, and the lock expires on its own.
			reasons = slices.DeleteFunc(reasons, func(reason error) bool { return errors.Is(reason, ErrNotReleased) })
			err = h.joinErrors(reasons, err)
		}
	}()
	if !h.isLost() {
		err = fn(h)
	}
	returned = true
	return err
}

// lostLeadership reports whether the lock was lost, or the limit of WithMaxHold was reached, before the function passed
// to Lead returned.
func (h *hold) lostLeadership() bool {
	h.lease.mutex.mu.Lock()
	defer h.lease.mutex.mu.Unlock()
	return h.lost != nil || h.cause == ErrMaxHold
}

func (h *hold) isLost() bool {
	h.checkClock()
	h.lease.mutex.mu.Lock()
	defer h.lease.mutex.mu.Unlock()
	return h.lost != nil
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

// finish stops renewing the lock, and records why the context must be cancelled. The caller must hold h.lease.mutex.mu,
// and must call cancelIfOver after unlocking it.
func (h *hold) finish(cause error) {
	h.over = true
	if h.cause == nil {
		h.cause = cause
	}
	h.lease.hold = nil
	h.lease.mutex.locker.renewer.Remove(h.timer)
}

// lose marks the lock as lost. The caller must hold h.lease.mutex.mu, and must call cancelIfOver after unlocking it.
func (h *hold) lose(reason error, now time.Time) {
	if h.over || h.lost != nil {
		return
	}
	h.lost, h.lostAt = reason, now
	if !errors.Is(reason, ErrLost) {
		h.lost = h.lease.mutex.failed(ErrLost, reason)
	}
	if h.cause == nil {
		h.cause = h.lost
	}
	locker := h.lease.mutex.locker
	locker.renewer.Remove(h.timer)
	if len(h.lease.mutex.hooks) > 0 {
		locker.background.Go(h.reportLoss)
	}
}

// checkDeadlines marks the lock as lost if it has expired by the given time. If the limit of WithMaxHold is reached,
// checkDeadlines sets h.cause to ErrMaxHold. The caller must hold h.lease.mutex.mu, and must call cancelIfOver after
// unlocking it.
func (h *hold) checkDeadlines(now time.Time) {
	switch l := h.lease; {
	case h.over || h.lost != nil:
	case l.until.Before(l.mutex.grace).Passed(now) && h.err != nil:
		h.lose(h.err, now)
	case l.until.Before(l.mutex.grace).Passed(now):
		h.lose(dropin.ErrExpired, now)
	case h.cause == nil && !h.maxHoldEnd.IsZero() && h.maxHoldEnd.Passed(now):
		h.cause = ErrMaxHold
	}
}

// cancelIfOver cancels the context and the renewals if h.cause is set. h may be nil.
func (h *hold) cancelIfOver() {
	if h == nil {
		return
	}
	h.lease.mutex.mu.Lock()
	cause, stop := h.cause, h.stop
	h.lease.mutex.mu.Unlock()
	if cause == nil {
		return
	}
	h.cancel(cause)
	if stop != nil {
		stop()
	}
}

// checkClock reads the clock, and cancels the context if the lock has expired or the limit of WithMaxHold is reached.
func (h *hold) checkClock() {
	m := h.lease.mutex
	m.mu.Lock()
	h.checkDeadlines(m.machine.Now())
	m.mu.Unlock()
	h.cancelIfOver()
}

// reportLoss sends a Lost event to the hooks if the lock is lost. Later calls do nothing.
func (h *hold) reportLoss() {
	m := h.lease.mutex
	m.mu.Lock()
	lost, reported := h.lost, h.reported
	h.reported = h.reported || lost != nil
	m.mu.Unlock()
	if lost != nil && !reported {
		m.notifyLost(context.WithoutCancel(h.caller), h)
	}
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
