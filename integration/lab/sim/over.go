package sim

import (
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// A failed call waits for its cleanup for three round trips, within these bounds and the node timeout.
const (
	minCleanupWait = 20 * time.Millisecond
	maxCleanupWait = 250 * time.Millisecond
)

// cleanupWait returns how long a call of the client may wait after its context has ended.
func (c *client) cleanupWait() time.Duration {
	wait := minCleanupWait
	for _, l := range c.links {
		wait = max(wait, 3*l.slowest)
	}
	if c.spec.poolSize > 0 || len(c.pauses) > 0 { // a client also counts the time before a request is sent
		return maxCleanupWait
	}
	return min(wait*3/2, maxCleanupWait) // a call can first wait for the answer to its acquire
}

// checkOver checks that a failed Lock has left no key and no queue entry on a healthy node, at the moment of its return.
// The rule applies if even the shortest wait is long enough for the client's nodes.
func (j *judge) checkOver(m *mutex, call history.Call) {
	c, s := m.client, j.world.s
	if c.spec.shared || c.maxResponseTime() > min(minCleanupWait, s.nodeTimeout(c.id)) {
		return
	}
	left := func(value string) bool {
		t := j.tries[value]
		return t != nil && t.mutex.workerState == m.workerState && t.started >= call.Start
	}
	for i, server := range j.world.servers {
		if c.excuses(i, call.Start, call.End) || s.mayRestoreKeys(i, never) {
			continue
		}
		if k := server.snapshotAt(call.End).keys[m.lock]; left(k.value) && server.milliseconds(call.End) <= k.expires {
			j.report(ruleOver, "%s's Lock returned at %v, while node %d still had the key %s", c.name, call.End, i, k.value)
		}
		if server.spec.refusesPermits || s.hadFault(refuseHelpers, i, call.End) {
			continue // no client can leave a queue that the node denies
		}
		for _, e := range *server.queue(m.lock, call.End) {
			if left(e.Value) {
				j.report(ruleOver, "%s's Lock returned at %v, while %s was still in the wait queue of node %d", c.name, call.End, e.Value, i)
			}
		}
	}
}
