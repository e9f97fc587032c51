package sim

import (
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// This file tells the judge how long a call may wait for a node that its quorum needs.

// A native call waits for such a node for maxPatience. The drop-in waits for the expiry, between these two limits. The
// judge does not trust the constants of the lock.
const (
	maxPatience       = 3 * time.Second
	maxDropInPatience = 30 * time.Second
)

// oneValuePatience is what the drop-in's WithGenValueFunc adds to the wait of a Lock: see integration/lab/limits.md.
const oneValuePatience = 10 * time.Second

// longestWait returns how long a call of a patient client may wait for a node.
func (c *client) longestWait() time.Duration {
	if c.spec.dropIn {
		return min(max(c.spec.expiry, maxPatience), maxDropInPatience)
	}
	return maxPatience
}

// patient reports whether the client waits longer than the node timeout. A timeout that the user has set is a hard limit.
func (c *client) patient() bool { return c.spec.timeout == 0 }

// patience returns how long the client waits for a node that its quorum needs, if the lock is valid for the given time.
func (c *client) patience(valid time.Duration) time.Duration {
	timeout := c.world.s.nodeTimeout(c.id)
	if !c.patient() {
		return timeout
	}
	return max(timeout, min(c.longestWait(), valid))
}

// patienceOf returns how long one round of a call may wait for a node that its quorum needs.
func (m *mutex) patienceOf(call history.Call) time.Duration {
	c := m.client
	if call.Op == history.Unlock && c.spec.oneValue {
		return awaitLimit
	}
	if c.spec.dropIn && call.Op != history.Extend {
		return c.patience(c.longestWait())
	}
	if m.letsNodesDecide(call) {
		return c.patience(m.dropInExtendWait(call))
	}
	if call.Op == history.Lock {
		return c.patience(c.validity())
	}
	if c.clockChanges() {
		return c.patience(maxPatience)
	}
	return c.patience(min(maxPatience, c.clock.timeOf(call.Start, m.Until())-call.Start))
}

// dropInExtendWait returns how long the drop-in's Extend waits: until the validity ends, but at least for maxPatience.
func (m *mutex) dropInExtendWait(call history.Call) time.Duration {
	c := m.client
	if c.clockChanges() || m.Until().IsZero() {
		return c.longestWait()
	}
	valid := c.clock.timeOf(call.Start, m.Until()) - call.Start
	return min(max(valid, maxPatience), c.longestWait())
}

// countsGrantsUntil returns the time after which a try that began at start may ignore grants despite its patience, or the
// constant "never". A native Lock that can try again waits for only two thirds of the validity.
func (c *client) countsGrantsUntil(start time.Duration) time.Duration {
	if !c.patient() || c.spec.dropIn || c.spec.tries == 1 {
		return never
	}
	return start + c.patience(c.validity()/3*2)
}

// extraTime returns how much longer a call may take than with a hard limit.
//
// A call has its patience once. A Lock has it again after each try that has found the lock taken, or has won the vote,
// because such a try shows that the nodes answer. A Lock has no patience with a minority, except in the one try that
// lets the minority decide a split vote.
func (j *judge) extraTime(m *mutex, call history.Call) time.Duration {
	c := m.client
	if !c.patient() {
		return 0
	}
	if call.Op != history.Lock {
		return m.patienceOf(call)
	}
	taken, won := 0, 0
	for _, t := range j.tries {
		if t.mutex.workerState != m.workerState || t.started < call.Start {
			continue
		}
		for _, r := range t.rounds {
			if yes, no := t.votes(r.key); m.rule().won(yes) {
				won++
			} else if no != 0 {
				taken++
			}
		}
	}
	times := 1 + taken + won
	reaching := c.reachingTime()
	if c.spec.oneValue && c.spec.tries > 1 {
		reaching += time.Duration(times) * oneValuePatience
	}
	if m.rule().won(j.voting(m, call.Start, call.End)) {
		reaching = 0
		if times = 0; c.spec.fenced { // the nodes that have granted the lock must also confirm the fencing token
			times = won
		}
	}
	return time.Duration(times)*m.patienceOf(call) + reaching + c.splitPatience() - c.world.s.nodeTimeout(c.id)
}

// timeBetweenTries returns by how much further requests may have put off the tries of a Lock. A waiting client also asks during
// its retry delays, for example after a split vote. If no quorum is healthy, one such request can outlast each delay: it waits
// for its answers, and then for the release of its keys.
func (j *judge) timeBetweenTries(m *mutex, call history.Call) time.Duration {
	c := m.client
	if call.Op != history.Lock || m.direct() || m.rule().won(j.voting(m, call.Start, call.End)) {
		return 0
	}
	rounds := 0
	for _, t := range j.tries {
		if t.mutex.workerState == m.workerState && t.started >= call.Start {
			rounds += len(t.rounds)
		}
	}
	further := min(max(rounds-c.spec.tries, 0), c.spec.tries-1)
	return time.Duration(further) * 2 * c.world.s.nodeTimeout(c.id)
}

// timeInPauses returns by how much the pauses of servers may have prolonged a Lock. The call notices the end of a pause with its
// next try.
func (j *judge) timeInPauses(m *mutex, call history.Call) time.Duration {
	paused := m.pausedTime(period{call.Start, call.End})
	if call.Op != history.Lock || paused == 0 {
		return 0
	}
	return paused + pausedTryGap + 2*j.world.s.nodeTimeout(m.client.id)
}

// reachingTime returns by how much the later tries of a Lock may exceed their node timeouts in all. If a node has answered
// slowly, each of them may wait for three such round trips, up to 500 ms. A node that merely hangs earns no such time.
func (c *client) reachingTime() time.Duration {
	if c.spec.tries == forever {
		return 0
	}
	var slowest time.Duration
	for _, l := range c.links {
		slowest = max(slowest, l.slowest)
	}
	each := min(3*slowest, 500*time.Millisecond) - c.world.s.nodeTimeout(c.id)
	return time.Duration(c.spec.tries-1) * max(0, each)
}

// splitPatience returns how long the only or last try of a Lock waits for the nodes that could decide a split vote.
func (c *client) splitPatience() time.Duration {
	return c.patience(min(c.spec.expiry/20, c.validity()))
}

// votes returns the nodes that have granted the lock in the round with the given key, and those that have found it taken.
func (t *try) votes(round time.Duration) (yes, no quorum.Set) {
	for _, a := range t.answers {
		switch {
		case a.op != protocol.Acquire || a.round != round:
		case a.yes:
			yes = yes.With(a.node)
		case a.no:
			no = no.With(a.node)
		}
	}
	return yes, no
}

// checkLockValidity checks that the validity of a new lock counts from before the first copy of its request. A later
// copy may have found the key that the first copy has set.
func (j *judge) checkLockValidity(t *try, call history.Call) {
	m, c, asked := t.mutex, t.mutex.client, t.lastRound().start
	if late := m.Until().Add(-c.validity()).Sub(c.clock.read(asked)); late > slack && !c.spec.shared && c.pausedFor(asked, call.End) == 0 {
		j.report(ruleValidity, "%s's Until of %s counts from %v after the first request, which was sent at %v", c.name, t.value, late, asked)
	}
}

// isProbe reports whether a request only looks for a working connection. Its answer is not a vote.
func isProbe(req protocol.Request) bool { return req.Detour && req.FirstSent.IsZero() }
