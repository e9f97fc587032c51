package line

import (
	"maps"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// A lock of the drop-in is not renewed, and its holder may call Lock for a second one. With redsync's default tries, that call
// returns well before the outer lock expires, whereas the pause of a server lasts longer. A call cannot tell which locks belong
// to its goroutine. But it blocks that goroutine, so a lock that is released or extended in time cannot be at risk.

// A pause leaves 1/reserveShare of the expiry for the work under an outer lock.
const reserveShare = 2

// outerLocks contains the locks of the drop-in that have not been released. The zero value is ready for use.
type outerLocks struct {
	mu      sync.Mutex
	locks   map[holding]outerLock // guarded by mu
	sweepAt int                   // the size at which the expired locks are removed; guarded by mu
}

// A holding identifies one acquisition of a lock.
type holding struct{ name, value string }

// An outerLock has no pointer to its lease, which would keep the Redis client of a forgotten lock alive.
type outerLock struct {
	acquired time.Time
	until    time.Time // by the clock of the lock's machine
	expiry   time.Duration
}

// Track records the state of a lock that was just acquired or extended, or whose release has begun.
func (l *Line) Track(lock *lease.Lock, held *lease.Lease) {
	if lock.MayExpireInPause() {
		l.clients[0].outer.track(holding{lock.Key, held.Value()}, held)
	}
}

// pauseLimit returns until when a call that has begun at the given time may outwait a pause. The zero time means no limit.
func (l *Line) pauseLimit(lock *lease.Lock, began time.Time) time.Time {
	if !lock.IsDropIn() {
		return time.Time{}
	}
	return l.clients[0].outer.pauseLimit(lock, began)
}

func (o *outerLocks) track(key holding, held *lease.Lease) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if held.Ended() { // read under mu, so that a concurrent extension does not bring a released lock back
		delete(o.locks, key)
		return
	}
	o.makeRoom(held.Since())
	outer, extended := o.locks[key]
	if !extended {
		outer.acquired = time.Now()
	}
	outer.until = held.Until().Time()
	outer.expiry = held.Terms().Expiry
	o.locks[key] = outer
}

// makeRoom forgets the locks that were left to expire, whenever the number of locks has doubled. The caller holds mu.
func (o *outerLocks) makeRoom(now time.Time) {
	if len(o.locks) < o.sweepAt {
		return
	}
	if o.locks == nil {
		o.locks = make(map[holding]outerLock)
	}
	maps.DeleteFunc(o.locks, func(_ holding, outer outerLock) bool { return !outer.until.After(now) })
	o.sweepAt = 2*len(o.locks) + 1
}

func (o *outerLocks) pauseLimit(inner *lease.Lock, began time.Time) (limit time.Time) {
	machineNow, now := inner.Machine.Now(), time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	for key, outer := range o.locks {
		left := outer.until.Sub(machineNow)
		if key.name == inner.Key || outer.acquired.After(began) || left <= 0 {
			continue
		}
		reserve := min(outer.expiry, inner.Pause()) / reserveShare
		limit = earliest(limit, now.Add(left-reserve))
	}
	return limit
}
