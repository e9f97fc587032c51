package line

import (
	"sync/atomic"
	"time"
)

// An observation records what this process has recently found out about a lock. Times are in Unix nanoseconds.
type observation struct {
	contended atomic.Int64 // until this time, the lock is probably taken
	polled    atomic.Int64 // until this time, other clients probably poll for the lock
	hungUpAt  atomic.Int64 // when a caller last hung up

	gap atomic.Pointer[gap] // the latest one, or nil

	// These fields contain the hash of a name, or 0: see Line.finished.
	outlived atomic.Uint32 // a holder of this lock has released it before its caller left
	hungUp   atomic.Uint32 // the caller of the latest call that has waited for this lock has hung up
}

// observations is indexed by a hash of the lock name. Names with the same hash share an element.
type observations [64]observation

// contentionTTL is how long a lock counts as busy after a goroutine had to wait for it.
const contentionTTL = 10 * time.Second

// observation returns the observation for the lock with the given name. The Locker has at least one node.
func (l *Line) observation(name string) *observation {
	all := &l.clients[0].observations
	return &all[hashOf(name)%uint32(len(all))]
}

func hashOf(name string) uint32 {
	hash := uint32(2166136261) // FNV-1a
	for i := range len(name) {
		hash = (hash ^ uint32(name[i])) * 16777619
	}
	return hash
}

// contended reports whether a goroutine has recently had to wait for the lock.
func (l *Line) contended(name string) bool {
	until := l.observation(name).contended.Load()
	return until != 0 && time.Now().UnixNano() < until
}

// recordWait records whether the latest call of queueUp for this lock had to wait.
func (l *Line) recordWait(name string, waited bool) {
	until := int64(0)
	if waited {
		until = time.Now().Add(contentionTTL).UnixNano()
	}
	l.observation(name).contended.Store(until)
}
