package redlatch

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/renewer"
)

// A renewedLock is a lock that Do, Lead or Hold has acquired, together with its renewal.
type renewedLock struct {
	lease   *lease
	renewal renewal

	// stop sets these fields.
	unlocked bool // the application has unlocked the Mutex
	lost     bool
}

// start begins to renew l, which a call with the given context has just acquired. If the work begins at once, cancel is
// the function that cancels its context. Otherwise, cancel is nil.
func (k *renewedLock) start(ctx context.Context, l *lease, cancel context.CancelCauseFunc) {
	m, r := l.mutex, &k.renewal
	k.lease = l
	r.lock, r.settings, r.locker, r.mu, r.caller = l, &m.settings, m.locker, &m.mu, ctx
	r.timer = renewer.NewLock(m.machine, r.renewOrCancel)
	m.mu.Lock()
	defer m.mu.Unlock()
	if cancel != nil {
		r.beginWork(cancel)
	}
	switch {
	case m.lease != l:
		r.lose(errReplaced, m.machine.Now())
	case !l.held: // another goroutine has already unlocked the Mutex
		r.cause, r.over = errReleased, true
	default:
		l.renewal = r
		m.locker.renewer.Add(r.timer)
		r.setTimer()
	}
}

// attach begins the work for a lock that start has received without a cancel function.
func (k *renewedLock) attach(cancel context.CancelCauseFunc) {
	r := &k.renewal
	r.mu.Lock()
	r.beginWork(cancel)
	r.setTimer()
	r.mu.Unlock()
	r.cancelIfOver()
}

// stop ends the renewal, and cancels the context of the work. It returns ErrMaxHold and ErrLost if they apply.
func (k *renewedLock) stop() (reasons []error) {
	r := &k.renewal
	r.mu.Lock()
	now := r.now() // read after the work has ended, to notice if the lock expired just before that
	r.checkDeadlines(now)
	k.unlocked, k.lost = r.over, r.lost != nil
	if r.exceedsMaxHold(now) {
		reasons = append(reasons, ErrMaxHold)
	}
	if k.lost {
		reasons = append(reasons, r.lost)
	}
	r.finish(errReleased)
	k.lease.renewal = nil
	r.mu.Unlock()
	r.cancelIfOver()
	r.reportLoss()
	return reasons
}

// release releases the lock after stop, or makes the servers retain the lock for the given time. The argument "over" is
// a cancelled context with the values of the caller's context.
func (k *renewedLock) release(over context.Context, retain time.Duration) error {
	m := k.lease.mutex
	switch {
	case k.unlocked && retain > 0:
		return ErrNotRetained
	case k.unlocked:
		return nil
	case k.lost:
		m.unlock(over, k.lease, retention{}) // does not wait for nodes that do not answer
		return nil
	}
	err := m.unlock(context.WithoutCancel(k.renewal.caller), k.lease, retention{duration: retain})
	// It is not an error if the lock expired during the release, because the work had already finished by then.
	if errors.Is(err, ErrLost) && retain == 0 && !k.lease.Valid() {
		return nil
	}
	return err
}
