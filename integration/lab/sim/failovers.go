package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
)

// addFailovers adds failovers that leave an old master behind, at most one for each node.
func (g *generator) addFailovers(s *scenario) {
	if len(s.faults) == 0 {
		return // some rules apply only to worlds without faults
	}
	if g.chance(0.3) {
		s.faults = nil // other faults often excuse a violation
	}
	longest := time.Duration(0)
	for _, node := range g.Perm(len(s.nodes))[:1+g.IntN(len(s.nodes))] {
		f := fault{
			part: g.part(), kind: pick(g, plannedFailover, plannedFailover, demotedMaster), node: node,
			at: g.upTo(span * s.unit / 2), d: g.between(s.unit/10, 3*s.unit), chance: pick(g, 0, 0, 0.3, 0.7),
		}
		if f.kind == plannedFailover {
			f.extent = g.share(f.d, 0.1, 1)
		}
		longest = max(longest, f.extent)
		s.faults = append(s.faults, f)
	}
	// The restart guard must also cover the time for which an old master serves, even on a fast clock.
	for i := range s.clients {
		if c := &s.clients[i]; c.guard > 0 {
			c.guard += longest * 11 / 10
		}
	}
	s.parts = g.parts
}

// checkReplicaAnswer checks a request whose last reply came from a replica.
func (j *judge) checkReplicaAnswer(l *link, req protocol.Request, a protocol.Answer, err error) {
	if err == nil && a.State != protocol.Yes {
		j.report(ruleReplica, "%s accepted the answer %q to its %v of %s from a replica of node %d", l.client.name, a.State, req.Op, req.Value, l.node)
	}
}

// recordRelease records that a node has confirmed the release of a lock that was held.
func (t *try) recordRelease(node int, asked time.Duration) {
	if t.unlockCalls > 0 && asked >= t.unlockCalled && !t.missedLastRound(node) {
		t.releasedOn = t.releasedOn.With(node)
	}
}

// recordCopy records req if it is a further copy of a release. The copy counts as soon as the pool has it, because a client
// cannot know whether a pause has kept it from leaving. The caller must not hold the world's mu.
func (j *judge) recordCopy(l *link, req protocol.Request) {
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	if t := j.tries[req.Value]; t != nil && req.Op == protocol.Release && !req.FirstSent.IsZero() {
		t.sentTwiceTo = t.sentTwiceTo.With(l.node)
	}
}

// unlockBegins records that the program asks for the release of the lock.
func (t *try) unlockBegins(now time.Duration) {
	t.unlockCalls++
	t.unlockCalled = now
}

// checkReleaseRequest checks that a client does not repeat a confirmed release of its own accord. The rule applies even
// without a failover, because a client cannot know which server will receive the request.
func (j *judge) checkReleaseRequest(l *link, t *try) {
	if t.releasedOn.Has(l.node) && t.unlockCalls == 1 && l.client.spec.guard == 0 && !t.restoreRacedRelease() && t.createdTwice(l.node) == never {
		j.report(ruleRepeatedRelease, "%s sends the release of %s to node %d, which has already confirmed it", l.client.name, t.value, l.node)
	}
}

// createdTwice returns when the client learned that two copies of its acquire had each created the key on the node, or
// the constant "never". The second key belongs to no lock, so its release is not a repetition.
func (t *try) createdTwice(node int) time.Duration {
	times, repeated := 0, false
	for _, a := range t.answers {
		if a.node == node && a.created {
			if times, repeated = times+1, repeated || a.repeated; times > 1 && repeated {
				return a.at
			}
		}
	}
	return never
}

// learnedOfLatestKey reports whether an answer has shown the client the latest key of t on the node. A third copy of an
// acquire can arrive after the client has stopped waiting for its reply.
func (j *judge) learnedOfLatestKey(t *try, node int) bool {
	var set time.Duration
	for _, change := range j.world.servers[node].changes {
		if change.isNew && change.value == t.value {
			set = change.at
		}
	}
	return slices.ContainsFunc(t.answers, func(a answer) bool { return a.node == node && a.created && a.at >= set })
}

// restoreRacedRelease reports whether WithSetNXOnExtend was setting the key again on the only node when the lock ended,
// by its release or its loss. No lane orders that request and the release, so the client cleans up as it does after a
// failed attempt.
func (t *try) restoreRacedRelease() bool {
	ended := t.unlockCalled
	if t.function != nil && errors.Is(t.function.cause, redlatch.ErrLost) {
		ended = min(ended, t.function.cancelled)
	}
	return t.mutex.client.spec.setNX && t.mutex.direct() && slices.ContainsFunc(t.answers, func(a answer) bool {
		return a.op == protocol.Acquire && a.at >= ended
	})
}

// commandLeaves records from when the client could no longer stop a command of an acquire. That is the moment at which the
// command is written, unless the driver ignores contexts.
func (j *judge) commandLeaves(m *message, now time.Duration) {
	t := j.tries[m.acquires]
	if t == nil {
		return
	}
	if m.ignoresTimeout {
		now = m.issued
	}
	if t.acquireLeft == nil {
		t.acquireLeft = make(map[int]time.Duration)
	}
	t.acquireLeft[m.node] = max(t.acquireLeft[m.node], now)
}

// foundNoKeyTwice returns when the client sent a release that found no key of t, at least the time "apart" after an earlier
// such release. The result is the constant "never" if there is no such pair.
func (t *try) foundNoKeyTwice(node int, apart time.Duration) time.Duration {
	first := never
	for _, a := range t.answers {
		if a.node != node || a.op != protocol.Release || !a.no {
			continue
		}
		first = min(first, a.asked)
		if a.asked-first >= apart {
			return a.asked
		}
	}
	return never
}

// acquireSentAfterRelease reports whether an acquire left the client later than the release of the lock on that node.
func (t *try) acquireSentAfterRelease(node int) bool {
	return t.unlockCalls > 0 && slices.ContainsFunc(t.answers, func(a answer) bool {
		final := a.node == node && a.op == protocol.Release && a.asked >= t.unlockCalled
		return final && t.acquireLeft[node] > a.asked+slack
	})
}

// setAfterFinalRelease reports whether an acquire that was already on its way has set the key after the node had confirmed
// the release of an unguarded lock. The client must not repeat that release, so the key stays until it expires.
func (j *judge) setAfterFinalRelease(t *try, node int) bool {
	if t.acquireSentAfterRelease(node) {
		return false
	}
	changes := j.world.servers[node].changes
	if t.mutex.client.spec.guard == 0 && t.unlockCalls > 0 && t.overtakenGrant(node) > t.unlockCalled {
		return true // the client cannot tell whether the node has granted that copy before the release
	}
	i := slices.IndexFunc(changes, func(c keyChange) bool { return c.released == t.value && c.at >= t.unlockCalled })
	return t.mutex.client.spec.guard == 0 && t.releasedOn.Has(node) && i >= 0 &&
		slices.ContainsFunc(changes[i:], func(c keyChange) bool { return c.value == t.value })
}

// overtakenGrant returns when the node last granted a copy of an acquire without wait queues that another copy had
// overtaken. It returns 0 if there is no such copy.
func (t *try) overtakenGrant(node int) (at time.Duration) {
	repeated := false
	for _, a := range t.answers {
		if a.node != node || a.op != protocol.Acquire || a.round != noQueueKey {
			continue
		}
		if repeated && a.yes {
			at = a.at
		}
		repeated = repeated || a.repeated
	}
	return at
}

// grantedAt is like [server.grantedAt], for the master and the old master of a node together.
func (j *judge) grantedAt(node int, h history.Hold, at time.Duration, includeExpired bool) time.Duration {
	first := never
	for _, s := range j.world.serversOf(node) {
		first = min(first, s.grantedAt(h, at, includeExpired))
	}
	return first
}

// hadTwoMasters reports whether a replica was promoted by the first time, and its old master still served at the
// second time.
func (w *world) hadTwoMasters(first, second time.Duration) bool {
	return slices.ContainsFunc(w.oldMasters, func(old *oldMaster) bool {
		return old != nil && old.fault.kind == plannedFailover && old.fault.at <= first && second < old.demotedAt()
	})
}

// expiredOnOldMaster reports whether a key of h expired on an old master that still served, before the given time,
// although the new master had a copy and prolonged it. The restart guard does not cover that, however long it is.
func (w *world) expiredOnOldMaster(node int, h history.Hold, by time.Duration) bool {
	old := w.oldMasters[node]
	if old == nil {
		return false
	}
	copied := h
	copied.Value = w.judge.heldValue(h.Value)
	end := min(by, old.demotedAt())
	return old.grantedAt(copied, old.fault.at, false) != never && old.grantedAt(copied, end, false) == never &&
		old.grantedAt(h, end, false) == never && w.servers[node].grantedAt(h, by, false) != never
}
