package redlatch

import (
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/renewer"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/pool"
)

// A lease represents one attempt of a Mutex to acquire its lock. If the attempt succeeds, the lease also represents the
// acquired lock.
type lease struct {
	round.Claim
	mutex  *Mutex
	permit *permit    // nil for a plain lock
	span   *line.Span // of the call that acquires the lock; may be nil if that call has not waited

	// These fields are set when the lock is acquired, and do not change afterwards.
	id       uint64 // the HoldID of its events; 0 if a Mutex has received the lock from WithValue
	fence    uint64 // the fencing token, or 0
	acquired time.Time

	// The fields below are guarded by mutex.mu.
	held     bool             // neither released nor known to be lost
	until    machine.Deadline // zero if unknown
	since    time.Time        // when the latest successful request to acquire or extend the lock was sent
	answered time.Time        // when a quorum had confirmed that request
	renewal  *renewer.Renewal // nil if the lock is not renewed
	ended    bool             // an event has reported how long the lock was held

	extended bool // an extension has succeeded
	released bool // a release has begun

	// forfeited means that a request has released or restored the key after the validity had ended. A release can still
	// delete the key, and a restored key hides another client's turn, so no later extension counts.
	forfeited bool

	takenOver bool // the value comes from WithValue; set before the first request
}

var _ round.Owner = (*lease)(nil)

// leases is the number of locks that this process has acquired.
var leases atomic.Uint64

// newLease returns a lease with the given value. On each node, the commands of the new lease are sent only after all
// earlier commands with the same value, and after the latest release by this Mutex.
func (m *Mutex) newLease(value string) *lease {
	l := &lease{mutex: m}
	m.mu.Lock()
	defer m.mu.Unlock()
	lanes := m.freed
	if value == m.latest {
		lanes = m.lanes
	}
	if lanes == nil {
		lanes = m.locker.nodes.NewLanes()
	}
	m.latest, m.lanes, m.freed = value, lanes, nil
	l.Claim = round.Claim{Owner: l, Value: value, Lanes: lanes}
	return l
}

// Holds implements [round.Owner].
func (l *lease) Holds() bool {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	return l.held && (l.until.IsZero() || !l.until.Passed(l.mutex.machine.Now()))
}

// Restored implements [round.Owner].
func (l *lease) Restored() (holds bool) {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	l.forfeited = l.forfeited || l.tooLate(l.mutex.machine.Now(), byClock)
	return l.held && !l.forfeited
}

// Valid implements [round.Owner].
func (l *lease) Valid() bool {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	return !l.until.Passed(l.mutex.machine.Now())
}

// recurs reports whether a later lock might have the value of l. A value from WithValue may have been generated.
func (l *lease) recurs() bool {
	if l.takenOver && !l.mutex.generatesValues() {
		return !owner.IsSigned(l.Value)
	}
	return l.mutex.valuesRecur()
}

// failed returns an error that names the lock.
func (l *lease) failed(reasons ...error) error { return l.mutex.failed(reasons...) }

// tryLease returns the lease for a new attempt to acquire the lock, with a newly generated value.
func (m *Mutex) tryLease() (*lease, error) {
	value, err := m.newValue()
	if err != nil {
		return nil, m.failed(err)
	}
	if m.shared {
		value = readerValue(value)
	}
	return m.newLease(value), nil
}

// setLease makes l the lock of m, valid between the two given times. If the previous lock of m is still being renewed,
// setLease marks the previous lock as lost.
func (m *Mutex) setLease(l *lease, since time.Time, until machine.Deadline) {
	m.mu.Lock()
	before := m.lease
	m.lease = l
	l.held, l.since, l.until = true, since, until
	l.answered = l.acquired
	var r *renewer.Renewal
	if before != nil {
		r, before.renewal = before.renewal, nil
		before.held, before.until = false, machine.Deadline{}
		if r != nil {
			r.Lose(errReplaced, l.acquired)
		}
	}
	m.mu.Unlock()
	r.CancelIfOver()
}

// request returns the request that acquires, extends, releases or checks l.
func (m *Mutex) request(op pool.Op, l *lease) (q request.Request) {
	q.Op, q.Name, q.Value, q.Expiry, q.Timeout = op, l.key(), l.Value, m.keyExpiry(), m.timeout()
	q.Restore, q.RestoreGuard = m.countsRestoredKeys(), m.guard
	q.Patience, q.First = m.patience(node.MaxPatience), m.firstNode(len(m.locker.nodes.All))
	q.Recurs = l.recurs()
	q.AsReader = m.shared
	switch op {
	case pool.Acquire:
		q.Patience = m.patience(min(node.MaxPatience, m.validity()-m.grace))
		q.Reused, q.Guard, q.Fenced = m.reusesValues(), m.guard, m.fenced
		q.CounterTTL = m.counterTTL
	case pool.Extend:
		q.Fence = l.fence
		q.CounterTTL = m.counterTTL // for the counters that the extension raises or restores
	case pool.Release:
		q.HandOver = m.shared // even the entry of a failed attempt can be the last one that a writer waits for
		q.FailFast = m.failsFast()
		if q.Recurs {
			q.Linger = request.LastChance
		}
	}
	return q
}
