package round

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/quorum"
)

// Nodes contains the nodes of a Locker, and the rule that decides whether their votes are a quorum.
type Nodes struct {
	All        []*node.Node
	Rule       quorum.Rule
	Background *tasks.Group  // runs work that continues after a call has returned
	Scopes     scope.Clients // the context values that the clients of the nodes read

	// Direct is true if there is only one node, and calls to its pool never block past their timeout. Requests then
	// go directly to the node, instead of through a lane, unless they need one: see [request.Spec.NeedsLane].
	Direct bool
}

// slow returns the slow nodes. If the other nodes are not enough for a quorum, it returns an empty set. The second
// result contains the unresponsive nodes.
func (ns *Nodes) slow(now time.Time, timeout time.Duration) (slow, unresponsive quorum.Set) {
	for i, n := range ns.All {
		switch n.Condition(now, timeout) {
		case node.Slow:
			slow = slow.With(i)
		case node.Unresponsive:
			unresponsive = unresponsive.With(i)
		}
	}
	if ns.Rule.Judge(quorum.Votes{No: slow | unresponsive}) == quorum.Lost {
		return 0, unresponsive
	}
	return slow, unresponsive
}

// failSlowly returns the nodes that have a [node.Server.SlowFailure].
func (ns *Nodes) failSlowly() (failing quorum.Set) {
	for i, n := range ns.All {
		if n.SlowFailure() != nil {
			failing = failing.With(i)
		}
	}
	return failing
}

// Stalled reports whether the quorum needs a node whose silence is between the two given lengths.
func (ns *Nodes) Stalled(now time.Time, atLeast, limit time.Duration) bool {
	silentFor := func(d time.Duration) bool {
		_, silent := ns.slow(now, d)
		return ns.Rule.Judge(quorum.Votes{No: silent}) == quorum.Lost
	}
	return silentFor(atLeast) && !silentFor(limit)
}

// RoundTrips returns the shortest and the longest time that a node has taken for its latest answer.
func (ns *Nodes) RoundTrips() (shortest, longest time.Duration) {
	shortest = math.MaxInt64
	for _, n := range ns.All {
		shortest = min(shortest, n.Latency())
		longest = max(longest, n.Latency())
	}
	return shortest, longest
}

// LongestTrip returns the longest time that a node has taken for its latest answer. It leaves out the nodes that have failed in t,
// because no later answer corrects their latency.
func (ns *Nodes) LongestTrip(t *Tally) (longest time.Duration) {
	for i, n := range ns.All {
		if !t.failed().Has(i) {
			longest = max(longest, n.Latency())
		}
	}
	return longest
}

// QuorumTrip returns the time in which the nearest quorum has answered its latest requests. It leaves out the nodes that
// have failed in t, and returns the longest Duration if the others are not a quorum.
func (ns *Nodes) QuorumTrip(t *Tally) time.Duration {
	trip := time.Duration(math.MaxInt64)
	for _, farthest := range ns.All {
		limit := farthest.Latency()
		if ns.Rule.Judge(quorum.Votes{No: ns.slowerThan(limit) | t.failed()}) != quorum.Lost {
			trip = min(trip, limit)
		}
	}
	return trip
}

// slowerThan returns the nodes whose latest answers have taken longer than limit.
func (ns *Nodes) slowerThan(limit time.Duration) (slower quorum.Set) {
	for i, n := range ns.All {
		if n.Latency() > limit {
			slower = slower.With(i)
		}
	}
	return slower
}

// Borrow changes [node.Node.Borrowed] on each node.
func (ns *Nodes) Borrow(connections int64) {
	for _, n := range ns.All {
		n.Borrowed.Add(connections)
	}
}

// NewLanes returns an empty command queue for each node. If Direct is true, only a value that recurs needs a lane.
func (ns *Nodes) NewLanes(recurs bool) Lanes {
	if ns.Direct && !recurs {
		return nil
	}
	return make(Lanes, len(ns.All))
}

// A Claim represents an attempt to acquire a lock. If the attempt succeeds, the Claim represents the lock until its
// release. All requests of a Claim contain the same value. The fields of a Claim must not be modified while another
// goroutine is using it.
type Claim struct {
	Owner Owner
	Value string
	Lanes Lanes

	Queued bool // an acquire has asked to join the wait queues

	// resent is true if a request was sent to the Locker's only node more than once, so that it can have strays.
	resent atomic.Bool

	account account
}

// An Owner is the client that is acquiring or holding the lock that a [Claim] represents. Its methods are safe for
// concurrent use.
type Owner interface {
	// Holds reports whether the client holds the lock. It returns false if the lock was released, or is known to have
	// expired.
	Holds() bool

	// ForfeitIfExpired is called after a request that may have set a missing key again. If the lock has expired by then, no
	// extension makes it valid again, because another client may have held it before that request arrived.
	ForfeitIfExpired() (holds bool)

	// Valid reports whether the lock is still valid. It returns false if the expiry is unknown.
	Valid() bool

	// HasNewMaster asks the only node whether its master has changed since the node last had the key. The result is false with
	// several nodes, and if the node does not answer.
	HasNewMaster(ctx context.Context) bool

	// Observe receives the result of op on node i. The error is nil if the node has served the request.
	Observe(ctx context.Context, i int, op protocol.Op, err error)
}
