package sim

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// This file checks ruleTopUp and ruleKeyMissing.

// A holder is a value in the hands of one client. After a takeover, one value has two holders.
type holder struct {
	client *client
	value  string
}

// A holderRecord is what the judge knows about the requests of a holder.
type holderRecord struct {
	prolonged time.Duration // when the holder last asked a node for the whole expiry
	extends   bool          // it has sent an extension
	read      []quorum.Set  // for each node, the nodes that have confirmed the key since that node's latest top-up
}

func (j *judge) recordOf(c *client, value string) *holderRecord {
	h := holder{c, value}
	if j.holders[h] == nil {
		j.holders[h] = &holderRecord{read: make([]quorum.Set, len(c.links))}
	}
	return j.holders[h]
}

// keyRead records that a node has confirmed a key without changing it.
func (j *judge) keyRead(l *link, req pool.Request) {
	r := j.recordOf(l.client, req.Value)
	for i := range r.read {
		r.read[i] = r.read[i].With(l.node)
	}
}

// topUpSent checks req if it is a top-up, and records it otherwise.
func (j *judge) topUpSent(l *link, req pool.Request, now time.Duration) {
	c := l.client
	r := j.recordOf(c, req.Value)
	ofHolder := req.Op == pool.Acquire && req.Waited > 24*time.Hour // no waiting client is that old
	mayExtend := r.extends || c.spec.guard > 0                      // with the guard, an extension can begin with an acquire
	switch {
	case ofHolder && (req.Expiry < c.spec.expiry || !mayExtend):
		j.checkTopUp(l, req, r, now)
	case req.RetainAs != "":
		j.recordOf(c, req.RetainAs).prolonged = now
	case req.Op == pool.Acquire, req.Op == pool.Extend:
		r.prolonged = now
		r.extends = r.extends || req.Op == pool.Extend
	}
}

// checkTopUp checks a request that sets a missing key.
func (j *judge) checkTopUp(l *link, req pool.Request, r *holderRecord, now time.Duration) {
	c := l.client
	if !j.quorumRule(req.Value).won(r.read[l.node]) {
		j.report(ruleTopUp, "%s sets %s on node %d, although only the nodes %v have confirmed it", c.name, req.Value, l.node, r.read[l.node])
	}
	if req.Guard != c.spec.guard || req.Wait {
		j.report(ruleTopUp, "%s sets %s on node %d without its guard, or would change an existing key", c.name, req.Value, l.node)
	}
	if c.excuses(l.node, r.prolonged, now) || c.clockChanges() {
		return // the request may have waited in its lane, even behind an earlier top-up
	}
	r.read[l.node] = 0
	drift := c.spec.expiry - c.validity()
	if excess := now + req.Expiry - (r.prolonged + c.spec.expiry); excess > drift+slack {
		j.report(ruleTopUp, "%s would outlast its other keys on node %d by %v", req.Value, l.node, excess)
	}
}

// quorumRule returns the rule of the lock with the given value.
func (j *judge) quorumRule(value string) naive {
	if t := j.tries[value]; t != nil {
		return t.mutex.rule()
	}
	m := mutex{workerState: j.compositeValues[value].state}
	return m.rule()
}

// topUpTime returns how long the client may need to set a missing key once all nodes are healthy.
func (c *client) topUpTime() time.Duration {
	limit := min(time.Second, c.spec.expiry/8) + 4*c.maxResponseTime() + slack
	if len(c.world.s.faults) > 0 || c.spec.guard > 0 { // after a failure, top-ups pause
		limit += time.Second * time.Duration(len(c.spec.workers))
	}
	return limit
}

// checkToppedUp is called for a release. It checks that no node has lacked the key for long at the end of the turn.
func (j *judge) checkToppedUp(t *try) {
	c, m := t.mutex.client, t.mutex
	to := t.unlockCalled
	from := to - c.topUpTime()
	mayBeLate := c.extendsLate() && len(t.extendsSent) > 0 // a late extension restores no key
	if t.unlockCalls != 1 || t.until < to || from < t.lastRound().start {
		return // the client has not held the lock all the time
	}
	if mayBeLate || m.isClosed() || c.clockChanges() || j.healthy(c, from, to).Len() < len(c.links) {
		return
	}
	var keyed, empty quorum.Set
	for i, s := range j.world.servers {
		switch {
		case j.world.s.mayRestoreKeys(i, to), slices.ContainsFunc(s.changes, func(k keyChange) bool { return k.lost == t.value }):
			return // only an extension notices that a node has lost data
		case s.hadKey(m.lock, t.value, from, to):
			keyed = keyed.With(i)
		case s.wasFree(m.lock, "", from, to):
			empty = empty.With(i)
		}
	}
	for _, nodes := range m.rule() {
		if nodes&empty != 0 && m.rule().won(keyed) {
			j.report(ruleKeyMissing, "the healthy nodes %v lacked %s from %v to %v", nodes&empty, t.value, from, to)
		}
	}
}
