package redlatch

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// An arbiter decides whether it is too late to extend a lock.
type arbiter uint8

const (
	byClock   arbiter = iota // the lock must be valid and held until the answers have arrived (S11)
	byServers                // a quorum must still have the key, as in redsync
)

// extend extends the lock, and returns the time until which the lock is then valid. The new expiry is measured from the
// "start" argument, a time that the caller must read before this call.
func (l *lease) extend(ctx context.Context, start time.Time, patience time.Duration, by arbiter) (machine.Deadline, error) {
	m := l.mutex
	m.mu.Lock()
	old, held := l.until, l.held
	tooLate := l.tooLate(start, by)
	keyExpired := !old.IsZero() && start.Sub(l.answered) > m.keyExpiry()
	m.mu.Unlock()
	switch {
	case !held:
		return machine.Deadline{}, m.failed(ErrNotHeld)
	case tooLate, keyExpired && l.recurs(): // a key with a recurring value would then be that of another holder
		return machine.Deadline{}, m.failed(ErrLost, dropin.ErrExpired)
	}
	until := m.validUntil(start)
	q := m.request(pool.Extend, l)
	if q.Patience = patience; old.IsZero() { // the lock comes from WithValue, so its key might be outdated
		q.Guard = m.guard
	}
	q.Restore = q.Restore && !old.Passed(start)
	t, _ := m.locker.nodes.Ask(ctx, &l.Claim, q)
	if t.Verdict != quorum.Won {
		err := m.extendError(ctx, &t)
		err = setOp(pool.Extend, err) // before l.lose passes err to other goroutines
		if t.Gone() {
			l.lose(err)
		}
		return machine.Deadline{}, err
	}
	if err := l.prolong(start, until, by); err != nil {
		return machine.Deadline{}, m.failed(err)
	}
	m.registerConfiguration(ctx, start)
	return until, nil
}

// tooLate reports whether no answer of the nodes can extend l at the given time. The caller holds mutex.mu.
func (l *lease) tooLate(now time.Time, by arbiter) bool {
	if by == byServers {
		return l.forfeited
	}
	return !l.until.IsZero() && l.until.Passed(now)
}

// reacquire acquires an expired lock again, unless another client holds it: see [dropin.Mutex].
func (m *Mutex) reacquire(ctx context.Context, lost error) error {
	m.locker.background.Begin() // before m.lock checks whether the Locker is closed
	defer m.locker.background.End()
	call := m.locker.begin(ctx)
	defer call.End()
	ctx = call
	m.mu.Lock()
	old := m.lease
	expired := old != nil && old.held && !old.until.IsZero() && old.until.Passed(m.machine.Now())
	if expired {
		old.forfeited = true
		m.freed = old.Lanes // so that each node deletes the old key before it is asked for the lock again
	}
	m.mu.Unlock()
	if !expired {
		return lost
	}
	old.releaseExpired(ctx)
	l, err := m.lock(ctx, 1)
	if err != nil {
		return err
	}
	m.mu.Lock()
	unlocked := old.released
	m.mu.Unlock()
	if unlocked { // Unlock was called meanwhile
		m.unlock(ctx, l, retention{})
		return lost
	}
	return nil
}

// releaseExpired deletes the keys of an expired lock, which the nodes keep slightly beyond its validity.
func (l *lease) releaseExpired(ctx context.Context) {
	if l.recurs() { // a key with this value can belong to the next holder
		return
	}
	m := l.mutex
	q := m.request(pool.Release, l)
	q.HandOver = true
	q.Again = true
	q.Patience = m.patience(0) // the key is about to expire, so the call keeps its patience for the acquire
	m.locker.nodes.Ask(ctx, &l.Claim, q)
}

// extendError returns an error that tells why the nodes have not extended the lock.
func (m *Mutex) extendError(ctx context.Context, t *round.Tally) error {
	if t.Gone() {
		return m.tallyError(ctx, t, ErrLost)
	}
	return m.tallyError(ctx, t, ErrNoQuorum)
}

// lose marks the lock as lost if it is being renewed, and stops the renewals. It is called with the error of an attempt
// to extend the lock, after that attempt found the key on too few nodes.
func (l *lease) lose(reason error) {
	l.mutex.mu.Lock()
	r := l.renewal
	if r != nil || l.permit != nil { // the Mutex may then acquire another permit
		l.held = false
	}
	if r != nil {
		r.Lose(reason, l.mutex.machine.Now())
	}
	l.mutex.mu.Unlock()
	r.CancelIfOver()
}

// prolong records that a quorum has extended the lock, which is now valid between the two given times. It fails if the
// answers have come too late. A released lock stays released.
func (l *lease) prolong(start time.Time, until machine.Deadline, by arbiter) error {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	now := l.mutex.machine.Now() // read after the last answer
	switch {
	case l.released && by == byServers: // the extension has reached the nodes before the release
		return nil
	case !l.held:
		return errReleased
	case l.tooLate(now, by), until.Passed(now):
		return fmt.Errorf("%w: %w", ErrLost, errTooLate)
	case !start.Before(l.since): // skip the update if an Extend that started later has already succeeded
		l.until, l.since = until, start
		l.answered = now
		l.extended = true
		if l.renewal != nil {
			l.renewal.Renewed()
		}
	}
	return nil
}
