package sim

import (
	"context"
	"math/bits"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/quorum"
)

// This file finds locks that were lost, and calls that failed, although the nodes would have answered in time. The
// judge derives that time from the faults, so the rules also find requests that the client has never sent.

// checkLossNeeded is called when the lock of f has expired. It checks that no renewal could have got through.
func (j *judge) checkLossNeeded(f *function) {
	c, m := f.client, f.mutex
	if !c.patient() || c.clockChanges() || f.unlocked || m.Value() != f.try.value {
		return
	}
	due := max(f.started, c.clock.timeOf(0, m.Until().Add(c.spec.expiry/3-c.validity())))
	end := min(f.until, f.maxHoldEnd())
	if nodes := j.wouldAnswer(m, due, end, renewal, f.try.keptBy(j, due, end)); m.rule().won(nodes) {
		j.report(ruleNeedlessLoss, "%s lost %s at %v, although the nodes %v would have renewed it after %v", c.name, f.try.value, f.cancelled, nodes, due)
	}
}

// checkWaitedForNodes checks that a failed call did not give up on a quorum that would have granted it in time.
func (j *judge) checkWaitedForNodes(ctx context.Context, t *try, call history.Call) {
	m, c := t.mutex, t.mutex.client
	if call.OK || !c.patient() || c.clockChanges() || c.spec.shared || t.unlocked || m.isClosed() {
		return
	}
	end := call.Start + m.patienceOf(call)
	if ended, ok := j.contextEnd(ctx); ok {
		end = min(end, ended)
	}
	var able quorum.Set
	if call.Op == history.Lock {
		end = min(end, call.Start+c.validity()*9/10) // the client's clock may be fast
		var split bool
		if able, split = j.freeFor(t, call); split && c.spec.tries > 1 {
			return // a Lock with further tries does not wait for a minority that could decide a split vote
		} else if split {
			end = min(end, call.Start+c.splitPatience())
		}
	} else if t.function == nil || t.function.cancelled == never {
		end = min(end, t.untilAtCall) // a renewal during the call does not add to its patience
		able = t.keptBy(j, call.Start, call.End)
	}
	if nodes := j.wouldAnswer(m, call.Start, end, errandOf(call), able); m.rule().won(nodes) {
		j.report(rulePatience, "%s's %s of %s failed at %v, although the nodes %v would have answered by %v: %s", call.Client, call.Op, t.value, call.End, nodes, end, call.Err)
	}
}

// keptBy returns the nodes that had the key of t during the whole period, with enough time to live.
func (t *try) keptBy(j *judge, from, to time.Duration) quorum.Set {
	var nodes quorum.Set
	for i, s := range j.world.servers {
		if s.hadKey(t.mutex.lock, t.value, from, to) && s.wasFree(t.mutex.lock, t.value, from, to) {
			nodes = nodes.With(i)
		}
	}
	return nodes
}

// freeFor returns the nodes that would have granted the lock to t during a call, and whether the lock was taken on any
// other node.
func (j *judge) freeFor(t *try, call history.Call) (nodes quorum.Set, split bool) {
	if len(t.rounds) == 0 || t.rounds[0].start > call.Start+slack {
		return 0, false // the call has waited for another goroutine, or t is not its first try
	}
	for i, s := range j.world.servers {
		if !s.wasFree(t.mutex.lock, t.value, call.Start, call.End) {
			split = true
		} else if s.grantsFrom(t.mutex.client.spec.guard) <= call.Start && !t.mutex.mayPause(i, call.Start, call.End) {
			nodes = nodes.With(i)
		}
	}
	return nodes, split
}

// An errand tells how hard a client tries to reach a node.
type errand uint8

const (
	otherCall errand = iota // looks for another connection, but waits for up to 2 s after a lost probe
	extension               // repeats its probes sooner
	renewal                 // like extension, and retries after an error
)

func errandOf(call history.Call) errand {
	if call.Op == history.Extend {
		return extension
	}
	return otherCall
}

// wouldAnswer returns those of the given nodes that answer a patient client of m in the given period.
func (j *judge) wouldAnswer(m *mutex, from, to time.Duration, e errand, among quorum.Set) quorum.Set {
	var nodes quorum.Set
	for _, i := range among.Nodes() {
		if j.answersBy(m, i, from, to, e) < to-slack {
			nodes = nodes.With(i)
		}
	}
	return nodes
}

// answersBy returns the latest time at which a client has the answer of a node if it begins to ask at the first given
// time. It considers the faults that begin before the second time. The result is the constant "never" if one of them
// can make the request fail.
func (j *judge) answersBy(m *mutex, node int, from, to time.Duration, e errand) time.Duration {
	c, s := m.client, j.world.s
	if s.hasShortTimeout(c.id) || c.spec.hookPause > 0 || c.pausedFor(from-c.spec.expiry, to) > 0 || s.mayRestoreKeys(node, to) {
		return never
	}
	if c.spec.poolSize > 0 && c.links[node].everDead > 0 {
		from = max(from, c.links[node].fullOfAwaitedUntil(to))
	}
	clear, trip, dead := from, s.maxRoundTrip(c.id), 0 // when requests get through, how long they take, and the dead connections
	for i := range s.faults {
		f := &s.faults[i]
		if f.at > to || !f.concerns(c, node) {
			continue
		}
		switch f.kind {
		case slowServer:
			trip += f.extent
			continue
		case slow:
			trip += 2 * f.extent
			continue
		case dropIdle:
			if l := c.links[node]; l.dead > 0 || l.lastSwallowed > from-c.spec.expiry {
				dead += f.connections
			}
			continue
		case hang:
		case partition, loseRequests, loseReplies:
			dead++
		case closeConnections, refuseCommands, refuseHelpers, restart:
			if e != renewal {
				return never
			}
			dead++
		default:
			return never
		}
		clear = max(clear, f.end())
	}
	if dead > 0 && c.spec.oneValue && e != renewal {
		return never // each further try has the same value, so it waits for the request on the dead connection
	}
	if c.spec.poolSize > 0 && (dead > 0 || trip > s.maxRoundTrip(c.id)) { // slow requests wait for each other
		return c.answersFromSmallPoolBy(node, from, to)
	}
	if s.fullLinks {
		dead++ // a client cannot tell whether its only connection is dead, so it does not wait for long
	}
	// A driver that ignores timeouts does not give up a dead connection. A very slow node answers no probe in time.
	if dead > 0 && (c.spec.driver == ignoresTimeouts || 2*trip > maxPatience/2) {
		return never
	}
	trips := 2 // the node may have to load the script
	if !m.direct() {
		trips += 4 // the request may wait for earlier ones
	}
	if c.spec.fenced {
		trips += 2
	}
	if dead == 0 {
		return clear + time.Duration(trips)*trip
	}
	// The client trusts its connection, doubles its probes four times per node timeout, waits for a probe on a new
	// connection, and repeats the request. It is more reluctant if the node has been slow.
	interval := min(s.nodeTimeout(c.id), 400*time.Millisecond)
	trust := interval
	if e == otherCall {
		trust = time.Second
	}
	search := 3*trust + time.Duration(bits.Len(uint(dead)))*interval/4 + 2*c.links[node].slowest
	if !m.direct() {
		search *= 2 // an earlier request must end first
	}
	if s.fullLinks {
		search += min(maxPatience, to-from) / 2 // the client's only connection must time out
	}
	return clear + search + time.Duration(trips+2)*trip
}

// poolRecovery is the time in which a client must get past the dead connections of a connectionPool, by whatever means.
// A renewal has more time than that if the expiry is 8 s or longer. A call has less, so no rule demands its success.
const poolRecovery = 4 * time.Second

// answersFromSmallPoolBy is answersBy for a client whose connectionPool may be occupied by unanswered requests. The
// judge expects an answer only if dropped idle connections are the only fault between the client and the node.
func (c *client) answersFromSmallPoolBy(node int, from, to time.Duration) time.Duration {
	start := from
	for i := range c.world.s.faults {
		f := &c.world.s.faults[i]
		if f.at > to || !f.concerns(c, node) {
			continue
		}
		if f.kind != dropIdle {
			return never
		}
		start = max(start, f.at)
	}
	return start + poolRecovery + 2*c.maxResponseTime()
}

// direct reports whether the requests of m go straight to the only node, without waiting for earlier requests.
func (m *mutex) direct() bool {
	return m.client.spec.driver == bounded && m.alone()
}

// alone reports whether the Locker of m has only one pool.
func (m *mutex) alone() bool {
	sets := m.rule()
	return len(sets) == 1 && sets[0].Len() == 1
}
