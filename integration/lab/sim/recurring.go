package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A value from WithGenValueFunc can recur in any process, where a late release would delete the new key. The judge tells
// attempts apart by their values, so simulated values never recur. The client does not know that, and the judge checks
// the order of its acquires and releases. All tries of a call have one value, and are the rounds of one attempt: see
// markRound.

// hasRecurringValues reports whether addRecurringValues changes the scenario of a seed. The salt is chosen so that the
// seeds of the tests in this package keep their scenarios.
func hasRecurringValues(seed uint64) bool { return mix(seed, 0x4ec4)%10 == 0 }

// addRecurringValues gives some clients the drop-in's WithGenValueFunc. It leaves out the clients that share a Mutex or
// make composite calls, because the judge does not know which of their calls a release belongs to.
func (g *generator) addRecurringValues(s *scenario) {
	for i := range s.clients {
		c := &s.clients[i]
		c.oneValue = g.chance(0.7) && !c.shared && !c.composite
	}
}

// awaitLimit is how long a client waits for an acquire or a release of a recurring value.
const awaitLimit = 30 * time.Second

// An awaitedRequest is an acquire or a release of a recurring value, from the moment at which the pool receives it.
type awaitedRequest struct {
	value    string
	op       protocol.Op
	restores bool          // the acquire serves an extension
	from, to time.Duration // to is never while the pool has the request
	err      error
}

// awaitedSent checks that a client with recurring values keeps the order of redsync, and returns the function that records
// the end of the request. The caller of either function holds the world's mu.
func (j *judge) awaitedSent(ctx context.Context, l *link, req protocol.Request) (done func(error)) {
	c, t := l.client, j.tries[req.Value]
	if !c.spec.oneValue || t == nil || (req.Op != protocol.Acquire && req.Op != protocol.Release) {
		return func(error) {}
	}
	restores := req.Op == protocol.Acquire && t.until != 0 && t.mutex.direct()
	endsEarly := req.Op == protocol.Acquire && !l.Traits().HasQueue && req.Timeout < awaitLimit
	if !restores && (!scope.IsAwaited(ctx) || endsEarly) {
		j.report(ruleLateRelease, "%s would leave the %v of %s to its client for node %d", c.name, req.Op, t.value, l.node)
	}
	if !restores {
		j.checkOrder(l, t, req)
	}
	r := &awaitedRequest{value: req.Value, op: req.Op, restores: restores, from: j.world.now(), to: never}
	l.awaited = append(l.awaited, r)
	return func(err error) { r.to, r.err = j.world.now(), err }
}

// checkOrder checks that req overtakes no request of its value, and that no release is repeated.
func (j *judge) checkOrder(l *link, t *try, req protocol.Request) {
	releases := 0 // since the latest acquire
	for _, r := range l.awaited {
		if r.value != req.Value || r.restores || errors.Is(r.err, scope.ErrLeftQueue) {
			continue
		}
		if r.to == never && (r.op == protocol.Acquire || req.Op == protocol.Acquire) {
			j.report(ruleLateRelease, "%s's %v of %s overtakes its %v on node %d", l.client.name, req.Op, t.value, r.op, l.node)
		}
		releases++
		if r.op == protocol.Acquire {
			releases = 0
		}
	}
	allowed := max(1, t.unlockCalls)
	if t.missedLastRound(l.node) {
		allowed = 1 + t.unlockCalls
	}
	if req.Op == protocol.Release && releases >= allowed {
		j.report(ruleLateRelease, "%s repeats the release of %s on node %d", l.client.name, t.value, l.node)
	}
}

// missedLastRound reports whether the node's latest acquire of a call with one value belongs to an earlier, failed round.
// That round has a release of its own, which can leave its lane after Unlock has begun.
func (t *try) missedLastRound(node int) (missed bool) {
	for _, a := range t.answers {
		if a.node == node && a.op == protocol.Acquire {
			missed = a.round < t.lastRound().key
		}
	}
	return missed
}

// checkUnlockAwaited checks that Unlock has not returned while the pools of a quorum still have its release.
func (j *judge) checkUnlockAwaited(m *mutex, call history.Call) {
	var open quorum.Set
	for _, l := range m.client.links {
		for _, r := range l.awaited {
			if r.value == call.Value && r.op == protocol.Release && r.from >= call.Start && r.to == never {
				open = open.With(l.node)
			}
		}
	}
	if m.rule().won(open) && call.End-call.Start < awaitLimit {
		j.report(ruleLateRelease, "%s's Unlock returned at %v, while the nodes %v could still receive its release", call.Client, call.End, open)
	}
}

// awaitedUntil returns when the pool had returned all awaited requests that it has received by the given time.
func (l *link) awaitedUntil(sent time.Duration) (until time.Duration) {
	for _, r := range l.awaited {
		if r.from <= sent {
			until = max(until, min(r.to, l.world.now()))
		}
	}
	return until
}

// hung reports whether r was sent, and had no answer within the node timeout.
func (l *link) hung(r *awaitedRequest) bool {
	waited := min(r.to, l.world.now()) - r.from
	return waited > l.world.s.nodeTimeout(l.client.id) && !errors.Is(r.err, pool.ErrNotSent)
}

// lostAwaited returns how many awaited requests under way belong to a value whose earlier request was lost, while the node
// answered a later one. Such a node is not silent, so the client keeps trying. Each lost acquire stays with the pool for up to
// awaitLimit, and its release follows.
func (l *link) lostAwaited() (underWay int) {
	var lost []string
	laterAnswer := never
	for _, r := range slices.Backward(l.awaited) {
		if laterAnswer < r.to && l.hung(r) {
			lost = append(lost, r.value)
		} else if r.err == nil || errors.As(r.err, new(*pool.ServerError)) {
			laterAnswer = min(laterAnswer, r.to)
		}
	}
	for _, r := range l.awaited {
		if r.to == never && slices.Contains(lost, r.value) {
			underWay++
		}
	}
	return underWay
}

// fullOfAwaitedUntil returns until when awaited requests, sent by the given time, have occupied every connection of the
// link. Only a timeout of the client ends such a request on a dead connection, and the simulated client has none.
func (l *link) fullOfAwaitedUntil(sent time.Duration) (until time.Duration) {
	unanswered := slices.DeleteFunc(slices.Clone(l.awaited), func(r *awaitedRequest) bool {
		return r.from > sent || !l.hung(r)
	})
	for _, r := range unanswered {
		end, occupied := min(r.to, l.world.now()), 0
		for _, other := range unanswered {
			if other.from <= end && end <= other.to {
				occupied++
			}
		}
		if occupied >= l.PoolSize() {
			until = max(until, end)
		}
	}
	return until
}

// unlockAwaitsUntil returns until when an Unlock may have waited for its pools.
func (c *client) unlockAwaitsUntil(call history.Call) (until time.Duration) {
	for _, l := range c.links {
		until = max(until, l.awaitedUntil(call.End))
		if c.spec.driver == ignoresTimeouts && l.pending > 0 { // the release waits behind any request that the pool keeps
			until = call.End
		}
	}
	return min(until, call.Start+awaitLimit) + c.cleanupWait() + slack
}

// checkKeyUndone checks that a key with a recurring value has not outlasted a stall. The node has answered each request,
// so redsync would have deleted the key.
func (j *judge) checkKeyUndone(t *try, node int, gone time.Duration) {
	c, last := t.mutex.client, t.ended
	for _, r := range c.links[node].awaited {
		if r.value != t.value {
			continue
		}
		if r.to == never || r.err != nil || r.restores || r.op == protocol.Release {
			return
		}
		last = max(last, r.to)
	}
	if gone > last+2*maxPatience+c.pausedFor(last, gone) && !c.excuses(node, gone-time.Second, gone) {
		j.report(ruleKeyReleased, "%s was on node %d until %v, and no release has followed the grant", t.value, node, gone)
	}
}

// stopQueuing ends m if it has no connection yet. A message that has a connection keeps waiting for its reply.
func (w *world) stopQueuing(m *message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.push(event{at: w.now() + 1 + jitter(m.key), key: m.key, kind: queueLimitPasses, msg: m})
	w.resetTimer()
}

// useOneValue turns the client into a drop-in with WithGenValueFunc. The drop-in has only Lock, and counts its tries.
func (c *clientSpec) useOneValue() {
	c.dropIn, c.noWait = true, false
	for _, w := range c.workers {
		for i := range w.cycles {
			w.cycles[i].method = byLock
		}
	}
}

// firstMark is the CounterTTL in the first round of a call with one value.
const firstMark = time.Minute

// markRound marks the next acquires of m with the time for which their call will have waited. The rounds of a call with one
// value send equal requests otherwise, and a lane can delay a request until a later round has begun. The mark is an addition
// to CounterTTL, because only the goroutine of the call reads that setting, and a longer time is harmless.
func (m *mutex) markRound(waited time.Duration) {
	private.Of(m.Mutex).Terms().CounterTTL = firstMark + waited
}
