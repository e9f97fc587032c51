package redlatch

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/renewer"
	"github.com/redlatch/redlatch/pool"
)

// A renewedLock is a lock that Do, Lead or Hold has acquired, together with its renewal.
type renewedLock struct {
	lease   *lease
	renewal renewer.Renewal

	// stop sets these fields.
	unlocked bool // the application has unlocked the Mutex
	lost     bool
}

var _ renewer.Lease = (*renewedLock)(nil)

// start begins to renew l, which a call with the given context has just acquired. If the work begins at once, cancel is
// the function that cancels its context. Otherwise, cancel is nil.
func (k *renewedLock) start(ctx context.Context, l *lease, cancel context.CancelCauseFunc) {
	m, r := l.mutex, &k.renewal
	k.lease = l
	m.mu.Lock()
	defer m.mu.Unlock()
	r.Init(ctx, &m.locker.renewals, k, &m.mu, m.machine, renewer.Work{Cancel: cancel, MaxHold: m.maxHold})
	switch {
	case m.lease != l:
		r.Lose(errReplaced, m.machine.Now())
	case !l.held: // another goroutine has already unlocked the Mutex
		r.Finish(errReleased)
	default:
		l.renewal = r
		r.Start()
	}
}

// stop ends the renewal, and cancels the context of the work. It returns ErrMaxHold and ErrLost if they apply.
func (k *renewedLock) stop() (reasons []error) {
	m := k.lease.mutex
	m.mu.Lock()
	outcome := k.renewal.Stop(errReleased)
	k.unlocked, k.lost = outcome.Finished, outcome.Lost != nil
	k.lease.renewal = nil
	m.mu.Unlock()
	k.renewal.CancelIfOver()
	if outcome.MaxHold {
		reasons = append(reasons, ErrMaxHold)
	}
	if outcome.Lost != nil {
		k.reportLoss()
		reasons = append(reasons, outcome.Lost)
	}
	return reasons
}

// Term implements [renewer.Lease].
func (k *renewedLock) Term() renewer.Term {
	l := k.lease
	partial := !l.extended && l.Partial()
	return renewer.Term{Since: l.since, Until: l.until, Expiry: l.mutex.expiry, Grace: l.mutex.grace, Partial: partial}
}

// Limits implements [renewer.Lease].
func (k *renewedLock) Limits() renewer.Limits {
	m := k.lease.mutex
	limits := renewer.Limits{Timeout: m.timeout(), Patience: k.lease.patience(m.expiry), Warning: node.MaxPatience}
	if m.locker.nodes.Direct {
		limits.Overlapping = m.patience(m.validity())
	}
	return limits
}

// Extend implements [renewer.Lease].
func (k *renewedLock) Extend(ctx context.Context, start time.Time, patience time.Duration) (machine.Deadline, error) {
	until, err := k.lease.extend(ctx, start, patience, byClock)
	return until, k.lease.mutex.explainBacklog(setOp(pool.Extend, err))
}

// Late implements [renewer.Lease].
func (k *renewedLock) Late(ctx context.Context, sent bool, after time.Duration) error {
	m := k.lease.mutex
	if !sent {
		return setOp(pool.Extend, m.failed(ErrNoQuorum, backlogError(m.locker.renewals.Gate.Len())))
	}
	reasons := append([]error{ErrNoQuorum}, k.lease.reportSilence(ctx, after)...)
	return setOp(pool.Extend, m.explainBacklog(m.failed(reasons...)))
}

// Report implements [renewer.Lease].
func (k *renewedLock) Report(ctx context.Context, start time.Time, until machine.Deadline, err error) {
	k.lease.mutex.notifyExtend(ctx, start, k.lease, until, err)
}

// Lost implements [renewer.Lease]. The result matches ErrLost.
func (k *renewedLock) Lost(reasons ...error) error {
	m := k.lease.mutex
	if len(m.hooks) > 0 {
		m.locker.background.Go(k.reportLoss) // waits for mu, so the renewal has recorded the loss by then
	}
	switch {
	case !errors.Is(reasons[0], ErrLost):
		return m.failed(append([]error{ErrLost}, reasons...)...)
	case len(reasons) > 1:
		return m.failed(reasons...)
	}
	return reasons[0]
}

// reportLoss sends a Lost event to the hooks if the lock is lost. Later calls do nothing.
func (k *renewedLock) reportLoss() {
	m := k.lease.mutex
	m.mu.Lock()
	at, err := k.renewal.TakeLoss()
	if err == nil {
		m.mu.Unlock()
		return
	}
	held := k.lease.takeHeld(at) // in one step, or the event of the release could take the duration
	m.mu.Unlock()
	e := Event{Kind: Lost, Held: held, Err: err}
	e.setLock(k.lease)
	m.notify(context.WithoutCancel(k.renewal.Caller()), e)
}

// release releases the lock after stop, or makes the servers retain the lock for the given time.
func (k *renewedLock) release(ctx context.Context, retain time.Duration) error {
	m := k.lease.mutex
	switch {
	case k.unlocked && retain > 0:
		return ErrNotRetained
	case k.unlocked:
		return nil
	case k.lost:
		over, cancel := context.WithCancel(ctx)
		cancel()
		m.unlock(over, k.lease, retention{}) // does not wait for nodes that do not answer
		return nil
	}
	err := m.unlock(ctx, k.lease, retention{duration: retain, afterWork: true})
	// It is not an error if the lock expired during the release, because the work had already finished by then.
	if errors.Is(err, ErrLost) && retain == 0 && !k.lease.Valid() {
		return nil
	}
	return err
}
