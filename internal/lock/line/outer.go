package line

import (
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/heaps"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/restart"
)

// This file keeps a pause from outlasting an outer lock of the drop-in, which is not renewed. The drop-in's Lock has no context
// that could name that lock, and a parent goroutine may hold it. So each other lock of the client counts as an outer one.

const (
	// maxOuterExpiry bounds the memory that a program spends on locks which it lets expire. A pause takes at most about half of a
	// longer expiry.
	maxOuterExpiry = 2 * restart.MaxPause

	// A pause leaves 1/workShare of an outer lock's expiry for the work.
	workShare = 8
)

// An outerLock has no pointer to its lease, which would keep the Redis client of a forgotten lock alive.
type outerLock struct {
	all     *outerLocks
	name    string
	forWork time.Duration

	// The mu of all guards these fields.
	until time.Time
	heaps.Place
}

// Before implements [heaps.Item].
func (o *outerLock) Before(other *outerLock) bool { return o.until.Before(other.until) }

// outerLocks contains the locks of the drop-in that a client holds. The zero value is ready for use.
type outerLocks struct {
	mu    sync.Mutex
	byEnd heaps.Heap[*outerLock] // guarded by mu
}

// recordOuter makes h, which a call for the given lock has just acquired, an outer lock of later calls.
func (l *Line) recordOuter(lock *lease.Lock, h *HeldLock) {
	if lock.SparesOuterLocks() && lock.Expiry <= maxOuterExpiry {
		h.outer = &outerLock{all: &l.clients[0].outer, name: lock.Key, forWork: lock.Expiry / workShare}
		h.RecordExtension()
	}
}

// RecordExtension must be called after a successful extension of the lock.
func (h HeldLock) RecordExtension() {
	if h.outer != nil && !h.Lease.Ended() {
		h.outer.setUntil(h.Lease.Until().Time())
	}
}

// setUntil records the end of the validity. With the zero time, the lock no longer counts.
func (o *outerLock) setUntil(until time.Time) {
	all := o.all
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byEnd.Has(o) {
		all.byEnd.Remove(o)
	}
	o.until = until
	all.byEnd.Add(o)
	all.forgetExpired()
}

// forgetExpired removes the locks that are no longer valid. The caller holds mu.
func (all *outerLocks) forgetExpired() {
	for now := time.Now(); len(all.byEnd) > 0 && !all.byEnd[0].until.After(now); {
		all.byEnd.Remove(all.byEnd[0])
	}
}

// nestedUntil returns [restart.Call.NestedUntil] for a try that begins now. A lock with the same name does not count, because a
// call for it waits for that lock in any case.
//
// Exclusion: an outer lock that expires during a pause would get a second holder, although the servers may have lost nothing.
func (l *Line) nestedUntil(lock *lease.Lock, patientUntil time.Time) (until time.Time) {
	if patientUntil.IsZero() || !lock.SparesOuterLocks() {
		return time.Time{}
	}
	all := &l.clients[0].outer
	all.mu.Lock()
	defer all.mu.Unlock()
	all.forgetExpired()
	const firstTwo = 3 // the places in a heap that contain the two locks which expire first
	for _, o := range all.byEnd[:min(len(all.byEnd), firstTwo)] {
		if o.name != lock.Key {
			until = earliest(until, patientUntil, o.until.Add(-o.forWork))
		}
	}
	return until
}
