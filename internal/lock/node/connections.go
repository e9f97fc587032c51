package node

import (
	"cmp"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// This file rations the connections of the program's client. Held locks and the program's own commands go before new locks.
//
//	use                          when                          of n connections             of 20   if n is unknown
//	renewals                     always                        n                            20      no limit
//	urgent renewals              the client has a queue        n, and one for each rival    20+     no limit
//	overdue renewals             locks hold less than 1/2      no limit
//	tries that keep their place  the client has a queue        n, less other requests       20      10
//	askers of one lock           permits or readers wait       3/4, and leave 4 or half     15      1,024
//	workers of a Locker          calls have several names      the same                     15      32 or more a call
//	top-ups                      held locks lack a key         the same; 1/4 if none waits  15      32; multiplexed 1,024
//	a shortcut                   a handoff, or a new permit    1, if the client keeps 2     1       1
//	pending releases             after a failure               1/2                          10      32
//	probes and all requests      the server is silent          3/4; up to n = 8, one probe  15      no limit
//	renewals that keep waiting   the server is silent          1/2                          10      no limit
//	requests that keep waiting   the server is silent          n - 1                        19      no limit
//
// Each row is a limit, and reserves nothing. Further renewals wait at a gate, and further tries leave the client's queue
// after the node timeout. Workers, top-ups, shortcuts and probes only borrow connections: see [Node.lends].

// A PoolSize is a number of connections of a client. The value 0 means that no limit is known.
type PoolSize int

const (
	// UsualPoolSize is the default of go-redis on one processor.
	UsualPoolSize = 10

	// A client with at most fewConnections might have no connection left for the program if several probes are under way.
	fewConnections = 8

	// Work that could fill the pool leaves 1/spareShare of the connections to the program's commands. The work of waiting
	// calls also leaves at least minSpare connections, unless that is more than half of the pool.
	spareShare = 4
	minSpare   = 4

	// If the pool has no known size, a call has one worker for every namesPerWorker names, but at least minWorkers. Its last
	// lock is then acquired within about 20 round trips.
	minWorkers     = 32
	namesPerWorker = 20

	// If the client fails commands instead of letting them wait, top-ups use only 1/topUpShare of the connections.
	topUpShare = 4

	maxSenders = 32 // of pending releases, and of top-ups
	unlimited  = 1 << 20
)

// UrgentRenewals returns how many renewals may be under way if locks would otherwise expire, or 0 if there is no limit.
//
// In a peak, a renewal spends most of its time in the client's queue. With one renewal for each connection, its rivals would
// receive most connections. If renewals could fill the whole queue, the peak would never end.
func (n *Node) UrgentRenewals() int { return n.Connections + int(n.rivals.Load()) }

// PoolUse implements the trait of that name for any client.
func (n *Node) PoolUse() (total time.Duration, known bool) {
	if n.traits.PoolUse == nil {
		return 0, false
	}
	return n.traits.PoolUse()
}

// stayingTries returns how many requests may stay in the client's queue before further tries must leave. So many tries
// delay other commands by one round trip.
func (n PoolSize) stayingTries() int { return cmp.Or(int(n), UsualPoolSize) }

// Askers returns how many waiting goroutines may ask for one lock at a time, for permits or as readers.
func (n PoolSize) Askers() int {
	if n == 0 {
		return protocol.MaxPermits // the client probably shares its connections between requests, or has no limit
	}
	return int(max(1, n/2, n-max(n/spareShare, minSpare)))
}

// Workers returns how many goroutines may work for a call with so many names, and for all such calls of a Locker.
func (n PoolSize) Workers(names int) (ofCall, ofLocker int) {
	if n == 0 {
		return max(minWorkers, names/namesPerWorker), unlimited
	}
	return n.Askers(), n.Askers()
}

// TopUps returns how many top-ups may use the client at a time.
func (c *Description) TopUps() int {
	switch {
	case c.poolSize == 0 && !c.traits.Multiplexes:
		return maxSenders
	case c.Absorbs():
		return c.poolSize.Askers()
	}
	return max(1, int(c.poolSize)/topUpShare)
}

// Absorbs reports whether any number of commands can wait in the client, without failing or dialling for each of them.
func (c *Description) Absorbs() bool { return c.traits.Waits || c.traits.Multiplexes }

// pendingReleases returns how many pending releases may be under way.
func (n PoolSize) pendingReleases() int {
	if n == 0 {
		return maxSenders
	}
	return min(max(1, int(n)/2), maxSenders)
}

// probes returns how many probes may be under way beside so many requests. If the idle connections need several waves
// anyway, the probes leave about half of the free connections.
func (n PoolSize) probes(underWay, idle int) int {
	switch most := int(n-n/spareShare) - underWay; {
	case n == 0:
		return unlimited
	case n <= fewConnections:
		return 1
	case idle+1 < most:
		return most
	}
	return max(int(n)-underWay, 0)/2 + 1
}

// crowded reports whether a request must make room for probes, if it is one of so many requests under way. Renewals begin
// to do so earlier, because they would keep their connections for as long as their locks are valid. A request beyond
// the size of the pool has no connection to give up, and would only lose its place in the client's queue.
func (n PoolSize) crowded(op protocol.Op, underWay int) bool {
	if op == protocol.Extend && underWay > max(int(n)/2, 1) {
		return underWay <= int(n)
	}
	return underWay == int(n)
}

// AllowsShortcuts reports whether a request may run beside another one only to save time. If the client keeps a single
// connection, that request would be in the way, or would dial each time.
func (c *Description) AllowsShortcuts() bool { return c.Connections != 1 && !c.traits.KeepsOne }

// lends reports whether workers, top-ups, shortcuts or probes might occupy connections. Other requests then wait for a connection
// even if the client would fail them.
func (n *Node) lends() bool { return n.Borrowed.Load() > 0 || n.prober.recent() }
