package line

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/restart"
)

// This file finds the nested calls of the drop-in. Its locks are not renewed, so the pause of a server would outlast the outer
// lock. A nested call therefore goes on after a failover, and fails after a restart unless the other nodes form a quorum.

// These limits bound the memory and the time that a program spends on locks which it lets expire.
const (
	maxOuterExpiry = 2 * restart.MaxPause // a pause takes at most about half of a longer expiry
	maxOuterLocks  = 16                   // for each goroutine; the oldest ones are forgotten
	minSweep       = 64                   // so many goroutines are not worth a sweep
)

// A goroutine is a result of [lease.Terms.Goroutine]. The drop-in's Lock has no context that could name an outer lock. Nor can
// every lock of the process count as one, because a busy process would then never pause.
type goroutine int64

// An outerLock has no pointer to its lease, which would keep the Redis client of a forgotten lock alive.
type outerLock struct {
	name  string
	owner goroutine
	until atomic.Pointer[time.Time]
	safe  atomic.Bool // the lock was released, or another goroutine keeps it valid
}

// setUntil records the validity of a lease.
func (o *outerLock) setUntil(held *lease.Lease) {
	until := held.Until().Time()
	o.until.Store(&until)
}

// over reports whether a pause of the owner can no longer make the lock expire.
func (o *outerLock) over() bool { return o.safe.Load() || time.Until(*o.until.Load()) <= 0 }

// outerLocks contains the locks of the drop-in that each goroutine has acquired. The zero value is ready for use.
type outerLocks struct {
	mu      sync.Mutex
	locks   map[goroutine][]*outerLock // guarded by mu
	sweepAt int                        // the size of locks at which add looks for goroutines without a lock; guarded by mu
}

// acquireNestable implements TryOrWait for the drop-in.
//
// Exclusion: an outer lock that expires during a pause would get a second holder, although the servers may have lost nothing.
func (l *Line) acquireNestable(ctx context.Context, lock *lease.Lock, budget Budget) AcquireResult {
	all := &l.clients[0].outer
	caller := goroutine(lock.Goroutine())
	if end := all.firstEnd(caller, lock.Key); !end.IsZero() && time.Until(end) < restart.Patience(lock.Pause()) {
		budget.nestedUntil = end.Add(-time.Until(end) / 2) // the other half is for the work
	}
	result := l.acquire(ctx, lock, budget)
	if result.Failure == nil && lock.Expiry <= maxOuterExpiry {
		result.outer = &outerLock{name: lock.Key, owner: caller}
		result.outer.setUntil(result.Lease)
		all.add(result.outer)
	}
	return result
}

// RecordExtension must be called after a successful extension of the lock.
func (h HeldLock) RecordExtension() {
	switch {
	case h.outer == nil:
	case h.outer.owner == goroutine(h.Lease.Terms().Goroutine()):
		h.outer.setUntil(h.Lease)
	default:
		h.outer.safe.Store(true)
	}
}

// firstEnd returns when the first lock of g expires, or the zero time. A lock with the given name does not count, because a
// goroutine that asks for its own lock waits for that expiry.
func (o *outerLocks) firstEnd(g goroutine, except string) (end time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, outer := range o.locks[g] {
		if outer.name != except && !outer.over() {
			end = earliest(end, *outer.until.Load())
		}
	}
	return end
}

// add records a new lock.
func (o *outerLocks) add(acquired *outerLock) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.locks) >= o.sweepAt {
		o.sweep()
	}
	held := slices.DeleteFunc(o.locks[acquired.owner], (*outerLock).over)
	if len(held) == maxOuterLocks {
		held = slices.Delete(held, 0, 1)
	}
	o.locks[acquired.owner] = append(held, acquired)
}

// sweep forgets the goroutines that hold no lock. It builds a new map, because a map does not shrink after a peak. The caller
// holds mu.
func (o *outerLocks) sweep() {
	kept := make(map[goroutine][]*outerLock)
	for g, locks := range o.locks {
		if held := slices.DeleteFunc(locks, (*outerLock).over); len(held) > 0 {
			kept[g] = held
		}
	}
	o.locks = kept
	o.sweepAt = max(2*len(kept), minSweep)
}
