package sim

import (
	"fmt"
	"slices"
	"time"
)

// A faultKind is a type of failure that the simulator can inject.
type faultKind uint8

const (
	hang                faultKind = iota // a node hangs, and serves the waiting requests when the fault is over
	partition                            // a node cannot exchange messages with one client, or with any client
	loseRequests                         // some requests are lost
	loseReplies                          // some replies are lost, after the request was served
	closeConnections                     // some connections are closed after the request was served
	slow                                 // messages are delayed by up to twice the usual expiry
	refuseCommands                       // a node replies to all commands with an error
	restart                              // a node is down, and restarts with its data
	restartEmpty                         // a node is down, and restarts without its data
	restartOld                           // a node is down, and restarts with old data
	evict                                // a node loses the key of a lock
	flushScripts                         // a node forgets its scripts
	serverClock                          // a node's clock is set forward, or back
	loseNotifications                    // some notifications are lost
	refuseSubscriptions                  // a node refuses new subscriptions
	closeSubscriptions                   // a node closes the connections of all subscriptions
	pause                                // a client is paused
	pauseAtRandom                        // a client is paused at random moments
	suspend                              // a client's machine is suspended, and its monotonic clock stops
	wallClock                            // a client's wall clock is set forward, or back
	kill                                 // a client is killed

	// Only the method extraFault chooses the following kinds. If generator.fault chose them too, existing seeds would
	// produce different scenarios.
	promote           // a node is down, and is replaced by a replica that lacks the last writes
	failOverAndBack   // a replica replaces a node for a while; each switch loses the latest writes
	newReplID         // only the replication id of a node changes
	loseFences        // a node loses its counters of fencing tokens, as if they had expired
	loseSubscriptions // a node loses its subscriptions, but their connections remain open
	refuseHelpers     // a node refuses commands that use other keys in addition to the lock's key

	// Only the method addFailovers chooses the following kinds.
	plannedFailover // a replica is promoted; the old master serves some clients for a while, and is then demoted
	demotedMaster   // a replica is promoted; the old master keeps its connections, and lacks the new keys

	// Only the method addSlowness chooses the following kinds.
	slowServer // every command takes longer than the node timeout
	dropIdle   // a gateway drops the idle connections without notice; new connections work

	// Only the method addHotLock chooses the following kinds. They imitate the other masters of a Redis Cluster.
	slowNotifications    // some notifications are delayed, so that later ones overtake them
	repeatNotifications  // some notifications arrive again after a delay
	uncountedSubscribers // a node counts no subscribers, although its notifications still arrive

	// Only the scenarios of defence.go have the following kind.
	replace // a node is down, and is replaced by an empty server that has been running beside it
	faultKinds

	basicFaultKinds = kill + 1 // the number of kinds that generator.fault chooses from
)

var faultNames = [faultKinds]string{
	"hang", "network partition", "lost requests", "lost replies", "closed connections", "slow messages", "commands refused",
	"restart", "restart without data", "restart with old data", "key evicted", "scripts flushed", "server clock set",
	"lost notifications", "subscriptions refused", "subscriptions closed", "client paused", "client paused at random",
	"machine suspended", "wall clock set", "client killed", "replica promoted", "failover and failback",
	"replication id changed", "fence counters lost", "subscriptions lost", "helper keys refused",
	"old master serves", "old master demoted", "slow server", "idle connections dropped",
	"slow notifications", "repeated notifications", "subscribers not counted", "replaced by an empty server",
}

func (k faultKind) String() string { return faultNames[k] }

// affectsNodes reports whether faults of this kind affect nodes or the network, and not clients.
func (k faultKind) affectsNodes() bool { return k < pause || k > kill }

// A fault is a failure that a scenario injects. It starts at fault.at and lasts for fault.d.
type fault struct {
	part
	kind   faultKind
	node   int // the affected node, for faults of nodes or the network; -1: all nodes
	client int // the affected client, for faults of clients and for partitions; -1: all clients
	at, d  time.Duration
	chance float64       // the probability that the fault affects a message or a step; 0: it always does
	extent time.Duration // the longest delay or pause, the age of old data or of a replacement, a clock change, or how long an old master serves

	lock         int  // the lock whose key is evicted
	sparesMarker bool // if readers hold that lock, only their set is evicted
	connections  int  // how many idle connections of each client are dropped
}

func (f *fault) end() time.Duration { return f.at + f.d }

// activeAt reports whether the fault is active at the time t.
func (f *fault) activeAt(t time.Duration) bool { return f.at <= t && t < f.end() }

// affects reports whether a fault of a node or the network affects the given node.
func (f *fault) affects(node int) bool { return f.node < 0 || f.node == node }

// replacesMaster reports whether the fault takes a node down, and brings it back with another process.
func (f *fault) replacesMaster() bool {
	return f.kind == restart || f.kind == restartEmpty || f.kind == restartOld || f.kind == promote || f.kind == replace
}

// concerns reports whether the fault can delay a request of the client to the node, or make it fail.
func (f *fault) concerns(c *client, node int) bool {
	switch f.kind {
	case loseNotifications, refuseSubscriptions, closeSubscriptions, newReplID, loseFences, loseSubscriptions,
		slowNotifications, repeatNotifications, uncountedSubscribers:
		return false
	case refuseHelpers:
		return f.affects(node) && c.spec.needsHelperKeys()
	case partition:
		return f.affects(node) && (f.client < 0 || f.client == c.id)
	}
	if f.kind.affectsNodes() {
		return f.affects(node)
	}
	return f.client == c.id
}

// String describes the fault.
func (f *fault) String() string {
	target := fmt.Sprintf("node %d", f.node)
	if f.node < 0 {
		target = "all nodes"
	}
	if !f.kind.affectsNodes() {
		target = fmt.Sprintf("client %d", f.client)
	} else if f.kind == partition && f.client >= 0 {
		target += fmt.Sprintf(" and client %d", f.client)
	}
	text := fmt.Sprintf("%s: %s at %v", target, f.kind, f.at.Round(time.Microsecond))
	if f.d > 0 {
		text += fmt.Sprintf(" for %v", f.d.Round(time.Microsecond))
	}
	if f.chance > 0 {
		text += fmt.Sprintf(", %.0f %%", 100*f.chance)
	}
	if f.extent != 0 {
		text += fmt.Sprintf(", by %v", f.extent.Round(time.Microsecond))
	}
	if f.sparesMarker {
		text += ", except for a marker"
	}
	if f.connections > 0 {
		text += fmt.Sprintf(", %d connections", f.connections)
	}
	return text
}

// span is the length of the period in which faults begin, as a multiple of scenario.unit. The clients work for about
// this long.
const span = 4

func (g *generator) fault(s *scenario) fault {
	f := fault{
		part:   g.part(),
		kind:   faultKind(g.IntN(int(basicFaultKinds))),
		node:   g.IntN(len(s.nodes)),
		client: g.IntN(len(s.clients)),
		at:     g.upTo(span * s.unit),
	}
	if g.chance(0.1) {
		f.kind = hang
	}
	if f.kind == loseNotifications && g.chance(0.5) { // all notifications are lost during the whole scenario
		f.at, f.d, f.chance, f.node = 0, 1000*s.unit, 1, -1
		return f
	}
	switch f.kind {
	case partition, loseRequests, loseReplies, closeConnections, slow, loseNotifications, refuseSubscriptions:
		if g.chance(0.25) {
			f.node = -1
		}
	}
	switch f.kind {
	case hang, refuseCommands, restart, restartEmpty, restartOld, pause:
		f.d = g.between(s.unit/100, 2*s.unit)
	case partition:
		f.d = g.between(s.unit/100, 2*s.unit)
		if g.chance(0.4) {
			f.client = -1
		}
	case refuseSubscriptions:
		f.d = g.between(s.unit/10, span*s.unit)
	case loseRequests, loseReplies, closeConnections, loseNotifications:
		f.d = g.between(s.unit/10, span*s.unit)
		f.chance = pick(g, 0.1, 0.3, 0.6, 1)
	case slow:
		f.d = g.between(s.unit/10, span*s.unit)
		f.extent = g.between(s.unit/100, 2*s.unit)
	case pauseAtRandom:
		f.d = g.between(s.unit/10, span*s.unit)
		f.chance = pick(g, 0.1, 0.3)
		f.extent = g.between(s.unit/100, 2*s.unit)
	case suspend:
		f.d = g.between(s.unit/10, 2*s.unit)
	case serverClock, wallClock:
		f.extent = g.between(s.unit/10, 2*s.unit) * pick(g, time.Duration(-1), 1)
	}
	if f.kind == restartOld {
		f.extent = g.between(s.unit/100, 2*s.unit)
	}
	return f
}

// clockChange returns the first fault that changes a clock of the client, or nil if there is none. The simulator
// ignores any further clock faults of this client, for two reasons. First, setting a clock twice could make an expired
// lock look valid again. Second, a client needs a correct wall clock to notice that its lock expired while the machine
// was suspended.
func (s *scenario) clockChange(client int) *fault {
	var first *fault
	for i := range s.faults {
		f := &s.faults[i]
		if f.client == client && (f.kind == suspend || f.kind == wallClock) && (first == nil || f.at < first.at) {
			first = f
		}
	}
	return first
}

// excuses reports whether a fault explains why a client's request to a node has failed. The fault must have occurred in
// the given period, or shortly before it. If the driver of the client ignores timeouts, every earlier fault counts,
// because the driver may wait forever for a lost reply.
func (c *client) excuses(node int, from, to time.Duration) bool {
	return c.excusesBeside(nil, node, from, to)
}

// excusesBeside is like excuses, but ignores the given fault.
func (c *client) excusesBeside(ignored *fault, node int, from, to time.Duration) bool {
	s, l := c.world.s, c.links[node]
	if s.hasShortTimeout(c.id) || c.spec.hookPause > 0 {
		return true // the requests of such a client can fail without a fault
	}
	recovery := 2*s.nodeTimeout(c.id) + 200*time.Millisecond
	for i := range s.faults {
		f := &s.faults[i]
		if f == ignored || !f.concerns(c, node) {
			continue
		}
		end := f.end() + recovery
		if f.kind != pause && f.kind != suspend && f.kind != pauseAtRandom { // world.heal does not end the pause of a client
			end = min(f.end(), max(c.world.healedAt, f.at)) + recovery
		}
		switch f.kind {
		case slow, slowServer, pauseAtRandom:
			end += 2 * f.extent
		case dropIdle: // the fault lasts until the client has used up its dead connections
			if end = max(end, l.lastSwallowed+recovery); l.dead > 0 {
				end = max(end, min(c.world.healedAt, to)+recovery)
			}
			if l.connections != nil {
				end = max(end, l.lastSwallowed+poolRecovery)
			}
		case wallClock, suspend:
			end += 2 * c.spec.expiry
		case kill:
			end = 1<<63 - 1
		}
		if l.connections != nil && f.kind != kill { // a request that the fault has hit keeps its connection until its timeout
			end = max(end, l.connections.blockedUntil(end, c.world.now())+recovery)
		}
		if c.spec.oneValue { // a request that the fault has hit blocks its value until the pool gives up
			end = max(end, l.awaitedUntil(end)+recovery)
		}
		if c.spec.driver == ignoresTimeouts {
			end = 1<<63 - 1
		}
		if f.at <= to && from <= end {
			return true
		}
	}
	return false
}

// wasSlow reports whether a fault has delayed the messages of a node so far.
func (s *scenario) wasSlow(node int, now time.Duration) bool {
	return s.hadFault(slow, node, now) || s.hadFault(slowServer, node, now)
}

// mayRestoreKeys reports whether any fault so far might have restored a released key on the node. It also returns true
// if a fault has set the node's clock, because that makes keys expire at a different time.
func (s *scenario) mayRestoreKeys(node int, now time.Duration) bool {
	return s.hadFault(restartOld, node, now) || s.hadFault(serverClock, node, now) || s.hadFault(promote, node, now) || s.hadFault(failOverAndBack, node, now) ||
		s.hadFault(plannedFailover, node, now)
}

// hadFault reports whether a fault of the given kind has affected a node so far.
func (s *scenario) hadFault(k faultKind, node int, now time.Duration) bool {
	for i := range s.faults {
		if f := &s.faults[i]; f.kind == k && f.affects(node) && f.at <= now {
			return true
		}
	}
	return false
}

// hasShortTimeout reports whether the node timeout of a client is so short that even healthy nodes may exceed it.
func (s *scenario) hasShortTimeout(client int) bool {
	return s.nodeTimeout(client) < 8*s.maxRoundTrip(client)
}

// anyShortTimeout reports whether any client has a short node timeout. Such a client may leave keys on a node, because
// it stops waiting for the node too early.
func (s *scenario) anyShortTimeout() bool {
	for i := range s.clients {
		if s.hasShortTimeout(i) {
			return true
		}
	}
	return false
}

// nodeTimeout returns how long a client waits for the answer of a node.
func (s *scenario) nodeTimeout(client int) time.Duration {
	c := &s.clients[client]
	if c.timeout > 0 {
		return time.Duration(float64(c.expiry) * c.timeout)
	}
	return max(c.expiry/20, min(50*time.Millisecond, c.expiry/2))
}

// maxRoundTrip returns the longest round trip of a client without faults.
func (s *scenario) maxRoundTrip(client int) time.Duration {
	return 2 * 13 * slices.Max(s.latencies[client]) / 10
}
