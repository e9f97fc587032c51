// Package line contains the code that waits for locks. Within a process, the goroutines that wait for the same lock
// form a queue. Only those that have a seat in this queue also join the wait queues on the lock servers, which are called
// nodes. A plain lock has one seat, and a lock with permits has at most one for each permit. Readers have a queue of
// their own, which has one seat until one of them acquires the lock.
//
// A call begins with [Line.Acquire]. [waiter.run] is the only loop that waits for a holder.
// Each [kind] of waiting tells it when the next request is due.
//
// Invariant: when a goroutine stops waiting, it leaves all wait queues. If it has not acquired the lock, it also
// releases its keys on all nodes that can be reached.
package line

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/pool"
)

// A Line manages all goroutines that are waiting to acquire a lock through the same Locker.
type Line struct {
	nodes         *round.Nodes
	clients       []*Client // one for each node
	closed        <-chan struct{}
	queue         processQueue
	subscriptions subscriptions
	permitWaiters sync.Map // the *inbox for the value of each Ticket that listens

	offersSeparately atomic.Bool // the latest release of a permit has needed a separate offer
}

// A Client contains what the Lines over one Redis client share. The zero value is ready for use.
type Client struct {
	subscriber subscriber

	// These fields belong to the Lockers whose first node has this client.
	observations observations
	overloads    overloads
	starvedUntil atomic.Int64 // in Unix nanoseconds: see Line.starved
}

// New returns a Line for a Locker that uses the given nodes and their clients. When the caller closes the given channel, all waiting
// calls return an error.
func New(nodes *round.Nodes, clients []*Client, closed <-chan struct{}) *Line {
	l := &Line{
		nodes: nodes, clients: clients, closed: closed,
		queue:         processQueue{scopes: nodes.Scopes},
		subscriptions: subscriptions{nodes: nodes, clients: clients},
	}
	if len(clients) > 0 {
		l.queue.overloads = &clients[0].overloads
	}
	return l
}

// busy reports whether the lock with the given name is probably taken.
func (l *Line) busy(name string) bool {
	seen := l.observations().of(name)
	return seen.contended.lasts() || seen.gap.lasts() || l.queue.has(name)
}

// HasWaiters reports whether goroutines of the Locker wait for a lock with the given name.
func (l *Line) HasWaiters(name string) bool { return l.queue.has(name) }

// Close ends the subscriptions that no other Locker uses. After that, this Line begins no new subscription.
func (l *Line) Close() { l.subscriptions.close() }

// Settings tells how one call waits.
type Settings struct {
	Name    string
	Span    Span
	Tries   int
	MaxWait time.Duration // after this time, the call makes one last try

	// CustomDelays means that the user has set the delays between tries. If it is true, the first client in a wait
	// queue sends a request after each delay instead of relying on notifications from the nodes.
	CustomDelays bool

	// KeepsValue means that a new attempt may receive the same value again. The call then never gives up its seat,
	// because a request to leave the wait queues could arrive late, and release the lock of the new attempt.
	KeepsValue bool

	Permits int // 0 for a plain lock
	Seats   int // how many goroutines of the Locker may ask for permits at a time

	// Readers is 0 unless the call is that of a reader. When a reader has acquired the lock, this number of waiting readers
	// may ask at a time.
	Readers int

	YieldsToPollers bool // from time to time, the call lets polling clients acquire the lock first

}

// keepsDelays reports whether a call that the nodes cannot notify polls only after the user's delays.
func (s *Settings) keepsDelays() bool { return s.YieldsToPollers && s.CustomDelays }

// queueName returns the name of the call's queue in the process. Readers and each number of permits have their own.
func (s *Settings) queueName() string {
	if s.Permits == 0 {
		return s.Name + s.mode()
	}
	return pool.PermitKey(s.Name, s.Permits) + "\x00"
}

// mode returns a suffix that keeps the queues of readers apart from those of writers.
func (s *Settings) mode() string {
	if s.Readers > 0 {
		return "\x00readers"
	}
	return ""
}
