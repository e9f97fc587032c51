package redlatch

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/renewer"
	"github.com/redlatch/redlatch/internal/scope"
)

// A renewedLock is a lock that is renewed in the background, together with its renewal.
type renewedLock struct {
	*acquisition
	renewal renewer.Renewal

	cancel context.CancelCauseFunc // cancels the context of the work; nil until the work begins, and for a Mutex; guarded by mutex.mu

	// stop sets these fields.
	unlocked bool // the application has unlocked the Mutex
	lost     bool // the renewal has found the lock lost
}

var _ renewer.Observer = (*renewedLock)(nil)

// start begins to renew l, which a call with the given context has just acquired. If the work begins at once, the caller has
// set k.cancel, and passes the limit of WithMaxHold.
func (k *renewedLock) start(ctx context.Context, l *acquisition, grace, maxHold time.Duration) {
	m := l.mutex
	k.acquisition = l
	k.renewal.Init(ctx, &m.locker.renewals, l.Lease, k, grace)
	m.mu.Lock()
	l.keeper = &k.renewal // before FromContext gives the Mutex to the program, whose Lock and Unlock must end the work
	m.mu.Unlock()
	k.renewal.Start(maxHold)
}

// renewUntilUnlock begins to renew l, which Lock or TryLock has just acquired. After the end of that call, its context has
// only copied values.
func renewUntilUnlock(call *scope.CallContext, l *acquisition) {
	const noGrace = 0 // there is no work to cancel
	k := new(renewedLock)
	k.start(call, l, noGrace, l.mutex.maxHold)
	if l.Lease.Ended() { // a hook or another goroutine has called Unlock, which may have missed the renewal
		k.renewal.Finish()
	}
}

// attach begins the work if start has not. A later call can add a limit of WithMaxHold.
func (k *renewedLock) attach(cancel context.CancelCauseFunc, maxHold time.Duration) {
	k.mutex.mu.Lock()
	k.cancel = cancel
	k.mutex.mu.Unlock()
	k.renewal.Limit(maxHold)
}

// stop ends the renewal, and cancels the context of the work. It returns ErrMaxHold and ErrLost if they apply.
func (k *renewedLock) stop() (reasons []error) {
	outcome := k.renewal.Stop()
	k.mutex.mu.Lock()
	k.keeper = nil // the Mutex must not keep the caller's context alive
	k.mutex.mu.Unlock()
	k.unlocked = outcome.Finished
	k.lost = outcome.Loss != nil
	if outcome.MaxHold {
		reasons = append(reasons, ErrMaxHold)
	}
	if k.lost {
		k.reportLostRenewal()
		reasons = append(reasons, k.mutex.errorOf(outcome.Loss.Failure))
	}
	return reasons
}

// Extended implements [renewer.Observer].
func (k *renewedLock) Extended(ctx context.Context, e lease.Extension) {
	k.mutex.notifyExtend(ctx, e.Start, k.acquisition, e.Until, k.mutex.errorOf(e.Failure))
}

// Lost implements [renewer.Observer].
func (k *renewedLock) Lost() {
	if m := k.mutex; len(m.hooks) > 0 {
		m.locker.background.Go(k.reportLostRenewal)
	}
}

// Ended implements [renewer.Observer]. It cancels the context of the work.
func (k *renewedLock) Ended(cause renewer.Cause, loss *renewer.Loss) {
	k.mutex.mu.Lock()
	cancel := k.cancel
	k.mutex.mu.Unlock()
	switch {
	case cancel == nil:
	case cause == renewer.Lost:
		cancel(k.mutex.errorOf(loss.Failure))
	case cause == renewer.MaxHold:
		cancel(ErrMaxHold)
	default:
		cancel(errReleased)
	}
}

// reportLostRenewal reports the loss that the renewal has found.
func (k *renewedLock) reportLostRenewal() {
	loss := k.renewal.Loss()
	k.reportLoss(context.WithoutCancel(k.renewal.Caller()), loss.At, k.mutex.errorOf(loss.Failure))
}

// release releases the lock after stop, or makes the servers retain it if the ending says so.
func (k *renewedLock) release(ctx context.Context, ending lease.Ending) error {
	m := k.mutex
	switch {
	case k.unlocked && ending.Retain > 0:
		return ErrNotRetained
	case k.unlocked:
		return nil
	case k.lost:
		over, cancel := context.WithCancel(ctx)
		cancel()
		m.releaseAndReport(over, k.acquisition, lease.Ending{}) // does not wait for nodes that do not answer
		return nil
	}
	ending.AfterWork = true
	err := m.releaseAndReport(ctx, k.acquisition, ending)
	if errors.Is(err, ErrLost) && !k.hasReportedLoss() { // see showsLoss
		return nil
	}
	return err
}
