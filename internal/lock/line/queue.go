package line

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
)

// A processQueue contains the goroutines that wait for locks of one Locker, with a [lockQueue] for each lock.
//
// A name does not identify a lock, because the client may derive the key from the caller's context. Two goroutines share
// a queue only if their contexts have the same scope, or if the nodes have reported the same holder to both. Two queues
// for one lock do no harm: they behave like two processes.
type processQueue struct {
	scopes    scope.Clients
	overloads *overloads

	mu      sync.Mutex
	byName  map[string]int           // the number of waiting goroutines; guarded by mu
	byScope map[scopedName]headcount // guarded by mu
	byValue map[string]*lockQueue    // see lockQueue.values; guarded by mu
}

type scopedName struct {
	name  string
	scope scope.Scope
}

// A headcount counts the goroutines with one name and scope. All of them are in the same queue.
type headcount struct {
	queue *lockQueue
	count int
}

// has reports whether goroutines wait for a lock with this name.
func (q *processQueue) has(name string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byName[name] > 0
}

// behind returns the first goroutine that waits for the lock whose holder has the given value, or nil.
func (q *processQueue) behind(value string) *member {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l := q.byValue[value]; l != nil {
		return l.seated.first()
	}
	return nil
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

// enter adds a new member to the end of the lock's queue, and returns this member. The parameter holder is a value that
// identifies the lock, such as that of its holder, or "".
func (q *processQueue) enter(ctx context.Context, s *waitRules, holder string) *member {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byName == nil {
		q.byName, q.byScope, q.byValue = make(map[string]int), make(map[scopedName]headcount), make(map[string]*lockQueue)
	}
	m := &member{
		rules: s, key: scopedName{s.queueName(), q.scopes.Of(ctx)},
		changed: make(chan struct{}, 1), prompt: make(chan struct{}, 1),
	}
	q.add(m, holder)
	q.remember(m.queue, holder)
	if first := m.queue.seated.first(); first != m {
		signal(first.prompt) // the lock may be free, and m must not wait for the next poll of another goroutine
	}
	return m
}

// add appends m to the queue for its scope or for the given holder, or else to a new queue. The caller holds mu.
func (q *processQueue) add(m *member, holder string) {
	h := q.byScope[m.key]
	switch same := q.byValue[holder+m.rules.mode()]; {
	case h.queue != nil:
	case same != nil && same.seated.first().key.name == m.key.name:
		h.queue = same
	default:
		h.queue = &lockQueue{name: m.rules.Name, mode: m.rules.mode(), seats: max(m.rules.Seats, 1)}
	}
	h.count++
	q.byScope[m.key] = h
	q.byName[m.key.name]++
	h.queue.add(m, q.overloads.of(m.rules.Name))
	q.assignSeats(h.queue)
}

// assignSeats brings the seats of l up to date. The caller holds mu.
func (q *processQueue) assignSeats(l *lockQueue) { l.assignSeats(q.overloads.of(l.name), time.Now()) }

// seatingOf returns what the goroutine may do now.
func (q *processQueue) seatingOf(m *member) seating {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := m.queue
	if m.list != &l.seated {
		return seating{crowded: l.failure != nil || l.len() > m.rules.Permits, refused: l.refused, taken: l.takenWithin(m.rules.TakenLasts)}
	}
	q.assignSeats(l) // m may have become stale
	return seating{rank: m.rank, first: m == l.seated.first(), wasFree: l.wasFree}
}

// holderOf returns a value that a node has found in the lock's key, or "". The marker of readers is equal for all locks, so
// the writer that a reader waits for takes its place.
func holderOf(t *round.Tally) string {
	for _, a := range t.Answers {
		if a.Owner == protocol.ReadersMarker {
			return cmp.Or(a.Next, a.Owner)
		}
		if a.State == protocol.Other && a.Owner != "" { // a grant names the client's own reservation
			return a.Owner
		}
	}
	return ""
}

// recordValues records values that belong to the lock for which m waits. m may be nil.
func (q *processQueue) recordValues(m *member, values ...string) {
	if m == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	m.behindReaders = slices.Contains(values, protocol.ReadersMarker)
	for _, value := range values {
		q.remember(m.queue, value)
	}
}

// remember adds a value to those of l. It ignores values that other libraries or the user have generated, because they
// might occur in several locks. The caller holds mu.
func (q *processQueue) remember(l *lockQueue, value string) {
	if key := value + l.mode; owner.IsOurs(value) && q.byValue[key] == nil {
		q.byValue[key], l.values = l, append(l.values, key)
		q.forget(l, 2+2*l.seats) // enough for the holder, the seated goroutines, and the predecessors of all
	}
}

// forget removes the oldest values of l, until only the given number is left. The caller holds mu.
func (q *processQueue) forget(l *lockQueue, keep int) {
	for len(l.values) > keep {
		delete(q.byValue, l.values[0])
		l.values = slices.Delete(l.values, 0, 1)
	}
}

// recordFailure records the failure of the latest attempt to acquire the lock. Goroutines without a seat send no requests
// themselves, so they report this failure when they give up. The parameter refused tells whether the nodes have answered.
func (q *processQueue) recordFailure(m *member, failure *lease.Failure, refused bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := m.queue
	if l.failure == nil && l.seats < m.rules.Permits { // see seating.crowded
		for _, other := range l.all() {
			signal(other.changed)
		}
	}
	l.failure, l.refused = failure, refused
	l.takenAt = time.Time{}
	if failure.Has(lease.Taken) {
		l.takenAt = time.Now()
	}
}

// recordRequest records that m asks the nodes. If the lock has become free, m receives it before the goroutines without a seat.
func (q *processQueue) recordRequest(m *member) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l := m.queue; !l.takenAt.IsZero() {
		l.takenAt = time.Now()
	}
}

// forgetRefusal records that no quorum has answered m. Otherwise, each request in an outage would renew the latest "taken".
func (q *processQueue) forgetRefusal(m *member) {
	q.mu.Lock()
	defer q.mu.Unlock()
	m.queue.takenAt = time.Time{}
}

// lastFailure returns the latest failure that recordFailure has recorded, or nil if there is none.
func (q *processQueue) lastFailure(m *member) *lease.Failure {
	q.mu.Lock()
	defer q.mu.Unlock()
	return m.queue.failure
}

// leave removes the member from its queue. The parameter won tells whether the goroutine has acquired the lock, and
// wasFree whether its first request has sufficed.
func (q *processQueue) leave(m *member, won, wasFree bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l := m.queue; won {
		l.wasFree = wasFree
		l.unpressedNext = q.overloads.of(l.name).presses(m.rules.Span)
		if l.unpressedNext {
			q.overloads.recordTurn(l.name, l.fresh.Len()+l.late.Len())
		}
	}
	q.remove(m)
	if won && m.rules.Readers > 0 {
		m.queue.callReaders(m.rules.Readers, q.overloads.of(m.rules.Name))
	}
}

// remove removes the member from its queue. The caller holds mu.
func (q *processQueue) remove(m *member) {
	l := m.queue
	if m == l.seated.first() && m.next() != nil {
		signal(m.next().changed)
	}
	m.moveTo(nil)
	q.assignSeats(l)
	if l.len() == 0 {
		q.forget(l, 0)
	}
	if q.byName[m.key.name]--; q.byName[m.key.name] == 0 {
		delete(q.byName, m.key.name)
	}
	if h := q.byScope[m.key]; h.count > 1 {
		q.byScope[m.key] = headcount{l, h.count - 1}
	} else {
		delete(q.byScope, m.key)
	}
}
