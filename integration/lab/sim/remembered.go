package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// This file checks ruleRemembered and ruleRestoration.

// slowBeat is the time between two reads of a client's retained keys on one node.
const slowBeat = time.Second

// A memory is a period in which the client of a mutex knows that a key is retained.
type memory struct {
	mutex *mutex
	value string
	period
}

// isRestoration reports whether req sets a retained key again. Unlike a top-up, it asks whose key is in the way.
func isRestoration(req protocol.Request) bool {
	return isHoldersAcquire(req) && isRetained(req.Value) && req.Explain
}

// checkRestoration checks a request that sets a retained key again.
func (j *judge) checkRestoration(l *link, req protocol.Request, now time.Duration) {
	c := l.client
	if held := j.finishedHolder(c, req.Value); held != "" { // the retention may never have left its lane
		j.recordRetention(c, held, req.Value, now+req.Expiry)
	}
	key := j.retainedKeys[req.Value]
	if key == nil {
		j.report(ruleRestoration, "%s sets %s on node %d, although no holder has retained it", c.name, req.Value, l.node)
		return
	}
	j.restorations++
	if req.Guard != c.spec.guard || req.Wait {
		j.report(ruleRestoration, "%s sets %s on node %d without its guard, or waits for it", c.name, req.Value, l.node)
	}
	mayBeLate := len(c.links) > 1 && key.holder == c // a retention waits only for a quorum
	if !mayBeLate && j.world.s.isCalmBeside(kill, evict) {
		j.report(ruleRestoration, "%s sets %s again on node %d, whose master has answered all requests", c.name, req.Value, l.node)
	}
	j.checkEndsWithRetention(l, req.Value, now+req.Expiry)
}

// restorationDone records whether req has failed to set a retained key, because the node still has the value of the holder.
func (j *judge) restorationDone(l *link, req protocol.Request, a protocol.Answer) {
	if t := j.tries[a.Owner]; t != nil && isRestoration(req) && j.heldValue(req.Value) == a.Owner {
		t.foundOn = t.foundOn.With(l.node)
	}
}

// finishedHolder returns the value under which the work of c has succeeded, if the given value retains it. Otherwise, it returns "".
func (j *judge) finishedHolder(c *client, retained string) string {
	for _, s := range j.successes {
		if k := s.call; k.client == c && k == j.jobCall(retained) {
			return k.locks[0].value
		}
	}
	t := j.tries[strings.TrimSuffix(retained, "/retained")]
	if t == nil || t.mutex.client != c {
		return ""
	}
	j.checkRetainRequest(t)
	return t.value
}

// checkEndsWithRetention checks the end that a later request gives to a retained key.
func (j *judge) checkEndsWithRetention(l *link, value string, ends time.Duration) {
	c, key := l.client, j.retainedKeys[value]
	drift := time.Duration(2 * c.spec.drift * float64(j.world.s.longestRetention()))
	rounding := 2 * time.Millisecond // once in the retention, and once in the time to live that a standby has read
	if excess := ends - key.ends; excess > drift+j.world.s.maxResponseTime()+rounding && j.world.s.isPunctual() {
		j.report(ruleRestoration, "%s makes %s outlast its retention on node %d by %v", c.name, value, l.node, excess)
	}
}

// longestRetention returns the longest duration of WithMinHold or Once.
func (s *scenario) longestRetention() (longest time.Duration) {
	for _, c := range s.clients {
		for _, w := range c.workers {
			for _, cy := range w.cycles {
				longest = max(longest, cy.minHold)
			}
		}
	}
	return longest
}

// maxResponseTime returns the longest [client.maxResponseTime].
func (s *scenario) maxResponseTime() (longest time.Duration) {
	for i := range s.clients {
		longest = max(longest, 5*s.maxRoundTrip(i))
	}
	return longest
}

// remember records that k has just returned nil, after it has run or skipped the job. It knows the key of s if that was on the
// nodes during its last request.
func (j *judge) remember(k *compositeCall, s success) {
	value := s.call.retainedValue()
	asked := k.returned - k.client.maxResponseTime()
	if value == "" || k != s.call && (!s.covers(k) || asked < s.call.returned) {
		return
	}
	ends, _ := s.retainedUntil()
	j.memories = append(j.memories, memory{k.mutexes[0], value, period{k.returned, ends}})
}

// checkRemembered checks that no new master has lacked a retained key for long, while a client knew that key.
func (j *judge) checkRemembered() {
	s := j.world.s
	if !s.isPunctual() || slices.ContainsFunc(s.faults, func(f fault) bool { return f.kind == evict }) {
		return // a client forgets a key that a master has dropped
	}
	for _, m := range j.memories {
		for i := range s.faults {
			if f := &s.faults[i]; f.replacesMaster() {
				j.checkSetAgain(m, f)
			}
		}
	}
}

// checkSetAgain checks that the client of m has set its key on the master that f has brought, if it had to.
func (j *judge) checkSetAgain(m memory, f *fault) {
	c, s, lock := m.mutex.client, j.world.servers[f.node], m.mutex.lock
	from := max(f.end(), s.grantsFrom(c.spec.guard))
	to := from + c.restorationTime()
	killed, wasKilled := j.killedAt[c.name]
	switch {
	case wasKilled && killed <= to, c.closedAt[m.mutex.epoch] <= to:
	case f.at < m.from, min(m.to, j.retainedKeys[m.value].replaced) < to:
	case c.spec.unguarded, s.spec.disclosure != tells, !m.mutex.uses(f.node):
	case !s.hadKey(lock, m.value, m.from, f.at):
	case c.excusesBeside(f, f.node, 0, to):
	case s.wasFree(lock, "", from, to):
		j.report(ruleRemembered, "node %d was free from %v to %v, although %s knew that %s lasts until %v", f.node, from, to, c.name, m.value, m.to)
	}
}

// restorationTime returns how long a healthy client may need to set a retained key on a new master.
func (c *client) restorationTime() time.Duration { return 2*slowBeat + 4*c.maxResponseTime() }

// uses reports whether a node belongs to the configuration of m.
func (m *mutex) uses(node int) bool {
	return slices.ContainsFunc(m.rule(), func(nodes quorum.Set) bool { return nodes.Has(node) })
}
