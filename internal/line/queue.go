package line

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A processQueue contains the goroutines that wait for locks of one Locker, in the order in which they began to wait.
// For each lock, only the first goroutine sends requests to the nodes.
type processQueue struct {
	mu       sync.Mutex
	byName   map[string][]*place // the waiting goroutines for each lock name; guarded by mu
	failures map[string]error    // the error of the latest attempt for each lock name; guarded by mu

	observations [64]observation // indexed by a hash of the lock name; names with the same hash share an element
}

// An observation records what this process has recently found out about a lock. The fields are times in Unix
// nanoseconds.
type observation struct {
	contended atomic.Int64 // until this time, the lock is probably taken
	polled    atomic.Int64 // until this time, other clients probably poll for the lock
}

// A place represents one waiting goroutine in a processQueue.
type place struct {
	name  string
	first chan struct{} // closed when the goroutine is the first in the queue
}

// contentionTTL is how long a lock counts as busy after a goroutine had to wait for it.
const contentionTTL = 10 * time.Second

func (q *processQueue) slot(name string) *observation {
	hash := uint32(2166136261) // FNV-1a
	for i := range len(name) {
		hash = (hash ^ uint32(name[i])) * 16777619
	}
	return &q.observations[hash%uint32(len(q.observations))]
}

// busy reports whether the lock is probably taken, or other goroutines already wait for it. In both cases, a new
// goroutine should join the queue at once, without first trying to acquire the lock.
func (q *processQueue) busy(name string) bool {
	if until := q.slot(name).contended.Load(); until != 0 && time.Now().UnixNano() < until {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byName[name]) > 0
}

// recordWait records whether the latest call of Wait for this lock had to wait.
func (q *processQueue) recordWait(name string, waited bool) {
	until := int64(0)
	if waited {
		until = time.Now().Add(contentionTTL).UnixNano()
	}
	q.slot(name).contended.Store(until)
}

// enter adds a new place to the end of the lock's queue, and returns this place.
func (q *processQueue) enter(name string) *place {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := &place{name: name, first: make(chan struct{})}
	if q.byName == nil {
		q.byName, q.failures = make(map[string][]*place), make(map[string]error)
	}
	q.byName[name] = append(q.byName[name], p)
	if len(q.byName[name]) == 1 {
		close(p.first)
	}
	return p
}

func (p *place) isFirst() bool {
	select {
	case <-p.first:
		return true
	default:
		return false
	}
}

// recordFailure records the error of the latest attempt to acquire the lock. Goroutines further back in the queue send
// no requests themselves, so they report this error when they give up.
func (q *processQueue) recordFailure(name string, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.failures[name] = err
}

// lastFailure returns the latest error that recordFailure has recorded, or nil if there is none.
func (q *processQueue) lastFailure(name string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.failures[name]
}

// leave removes the place from its queue. It does nothing if the place was already removed.
func (q *processQueue) leave(p *place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	places := q.byName[p.name]
	i := slices.Index(places, p)
	if i < 0 {
		return
	}
	places = slices.Delete(places, i, i+1)
	q.byName[p.name] = places
	switch {
	case len(places) == 0:
		delete(q.byName, p.name)
		delete(q.failures, p.name)
	case i == 0:
		close(places[0].first)
	}
}
