package line

import (
	"container/list"
	"context"
	"slices"
	"sync"

	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/round"
	"github.com/redlatch/redlatch/internal/scope"
)

// A processQueue contains the goroutines that wait for locks of one Locker, in the order in which they began to wait.
// For each lock, only the first goroutine sends requests to the nodes.
//
// A name does not identify a lock, because the client may derive the key from the caller's context. Two goroutines share
// a queue only if their contexts have the same scope, or if the nodes have reported the same holder to both. Two queues
// for one lock do no harm: they behave like two processes.
type processQueue struct {
	scopes scope.Clients

	mu      sync.Mutex
	byName  map[string]int         // the number of waiting goroutines; guarded by mu
	byScope map[scopedName]members // guarded by mu
	byValue map[string]*lockQueue  // see lockQueue.values; guarded by mu
	keys    int                    // scopes.Len() when the scopes of all places were last computed; guarded by mu
}

type scopedName struct {
	name  string
	scope scope.Scope
}

// members counts the goroutines with one name and scope. All of them are in the same queue.
type members struct {
	queue *lockQueue
	count int
}

// A lockQueue contains goroutines that wait for the same lock. The mu of the processQueue guards its fields.
type lockQueue struct {
	places  list.List // of *place
	failure error     // the error of the latest attempt
	values  []string  // the latest unique values that were stored in the lock's key, or are about to be
}

// front returns the first place. The queue must not be empty.
func (l *lockQueue) front() *place { return l.places.Front().Value.(*place) }

// maxValues is enough for the current holder, the first waiting goroutine, and the predecessors of both.
const maxValues = 4

// A place represents one waiting goroutine in a processQueue.
type place struct {
	ctx   context.Context
	first chan struct{} // closed when the goroutine is the first in the queue
	try   chan struct{} // signals that a polling goroutine should ask the nodes at once; has room for one signal

	// The mu of the processQueue guards these fields.
	scopedName
	queue *lockQueue
	entry *list.Element // in queue.places; nil after the place was removed
}

// has reports whether goroutines wait for a lock with this name.
func (q *processQueue) has(name string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byName[name] > 0
}

// released prompts the first goroutine that waits for the lock whose holder had the given value.
func (q *processQueue) released(value string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l := q.byValue[value]; l != nil {
		signal(l.front().try)
	}
}

// signal sends on a channel, unless the channel is full.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// ambiguous reports whether goroutines wait for a lock with this name, but none of them has the scope of ctx.
func (q *processQueue) ambiguous(ctx context.Context, name string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byName[name] > 0 && q.byScope[scopedName{name, q.scopes.Of(ctx)}].count == 0
}

// enter adds a new place to the end of the lock's queue, and returns this place. The last argument is the value of the
// lock's holder, or "" if that value is unknown.
func (q *processQueue) enter(ctx context.Context, name, holder string) *place {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byName == nil {
		q.byName, q.byScope, q.byValue = make(map[string]int), make(map[scopedName]members), make(map[string]*lockQueue)
	}
	q.regroup()
	p := &place{ctx: ctx, first: make(chan struct{}), try: make(chan struct{}, 1), scopedName: scopedName{name, q.scopes.Of(ctx)}}
	q.add(p, holder)
	q.remember(p.queue, holder)
	if first := p.queue.front(); first != p {
		signal(first.try) // the lock may be free, and p must not wait for the next poll of another goroutine
	}
	return p
}

// add appends p to the queue for its scope or for the given holder, or else to a new queue. The caller holds mu.
func (q *processQueue) add(p *place, holder string) {
	m := q.byScope[p.scopedName]
	switch same := q.byValue[holder]; {
	case m.queue != nil:
	case same != nil && same.front().name == p.name:
		m.queue = same
	default:
		m.queue = new(lockQueue)
	}
	m.count++
	q.byScope[p.scopedName] = m
	q.byName[p.name]++
	p.queue, p.entry = m.queue, m.queue.places.PushBack(p)
	m.queue.front().promote()
}

// regroup moves goroutines to other queues if the client has begun to read further context values. A circuit breaker,
// for example, may have kept all earlier commands from the hook that reads the tenant. The caller holds mu.
func (q *processQueue) regroup() {
	keys := q.scopes.Len()
	if keys == q.keys {
		return
	}
	q.keys = keys
	var moved []*place
	for name, m := range q.byScope {
		if m.queue.front().scopedName != name { // visit each queue once
			continue
		}
		for e := m.queue.places.Front(); e != nil; e = e.Next() {
			if p := e.Value.(*place); q.scopes.Of(p.ctx) != p.scope {
				moved = append(moved, p)
			}
		}
	}
	for _, p := range slices.Backward(moved) { // so that no goroutine becomes the first of a queue that it leaves
		q.remove(p)
	}
	for _, p := range moved {
		q.forget(p.queue, 0) // the values may belong to the lock of p
		p.scope = q.scopes.Of(p.ctx)
		q.add(p, "")
	}
}

// promote lets the goroutine send requests to the nodes. The caller holds the mu of the processQueue.
func (p *place) promote() {
	if !p.isFirst() {
		close(p.first)
	}
}

func (p *place) isFirst() bool {
	select {
	case <-p.first:
		return true
	default:
		return false
	}
}

// holderOf returns a value that a node has found in the lock's key, or "".
func holderOf(t *round.Tally) string {
	for _, a := range t.Answers {
		if a.Owner != "" {
			return a.Owner
		}
	}
	return ""
}

// recordValues records values that belong to the lock for which p waits.
func (q *processQueue) recordValues(p *place, values ...string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.regroup()
	for _, value := range values {
		q.remember(p.queue, value)
	}
}

// remember adds a value to those of l. It ignores values that other libraries or the user have generated, because they
// might occur in several locks. The caller holds mu.
func (q *processQueue) remember(l *lockQueue, value string) {
	if owner.IsOurs(value) && q.byValue[value] == nil {
		q.byValue[value], l.values = l, append(l.values, value)
		q.forget(l, maxValues)
	}
}

// forget removes the oldest values of l, until only the given number is left. The caller holds mu.
func (q *processQueue) forget(l *lockQueue, keep int) {
	for len(l.values) > keep {
		delete(q.byValue, l.values[0])
		l.values = slices.Delete(l.values, 0, 1)
	}
}

// recordFailure records the error of the latest attempt to acquire the lock. Goroutines further back in the queue send
// no requests themselves, so they report this error when they give up.
func (q *processQueue) recordFailure(p *place, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.queue.failure = err
}

// lastFailure returns the latest error that recordFailure has recorded, or nil if there is none.
func (q *processQueue) lastFailure(p *place) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return p.queue.failure
}

// leave removes the place from its queue. It does nothing if the place was already removed.
func (q *processQueue) leave(p *place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.remove(p)
}

// remove implements leave. The caller holds mu.
func (q *processQueue) remove(p *place) {
	l := p.queue
	if p.entry == nil {
		return
	}
	l.places.Remove(p.entry)
	if p.entry = nil; l.places.Len() > 0 {
		l.front().promote()
	} else {
		q.forget(l, 0)
	}
	if q.byName[p.name]--; q.byName[p.name] == 0 {
		delete(q.byName, p.name)
	}
	if m := q.byScope[p.scopedName]; m.count > 1 {
		q.byScope[p.scopedName] = members{l, m.count - 1}
	} else {
		delete(q.byScope, p.scopedName)
	}
}
