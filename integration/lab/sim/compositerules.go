package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/owner"
)

// rule returns the rule that the call breaks if it works without holding its locks alone.
func (k *compositeCall) rule() string {
	switch p := &k.cycle.plan; {
	case k.cycle.method == byOnce:
		return ruleExclusion
	case p.reads:
		return ruleReaders
	case p.permits > 0:
		return rulePermits
	case p.names != nil:
		return ruleAllOrNone
	}
	return ruleHandOver
}

// compositeLockAcquired records and checks one of the locks under which the work of k begins.
func (j *judge) compositeLockAcquired(k *compositeCall, m *mutex, permit int, fence uint64) {
	if permit < 0 || permit >= max(k.cycle.plan.permits, 1) || permit != m.Permit() {
		j.report(rulePermits, "%v has the permit %d, and its Mutex has the permit %d", k, permit, m.Permit())
		return
	}
	l := heldLock{m, m.lock + permitLock(permit), m.Value()}
	k.locks, j.compositeValues[l.value] = append(k.locks, l), k
	if k.given == "" {
		j.lockAcquired(m, l.value, k.began)
	} else {
		j.checkOneTaker(k)
	}
	if (fence != 0) != k.client.spec.fenced || fence != m.Fence() {
		j.report(ruleFence, "%v acquired %s with an unexpected fencing token: %d", k, l.value, fence)
	}
	if fence != 0 {
		j.fences[l.lock] = append(j.fences[l.lock], fencedLock{k.client.name, l.value, k.start, k.began, fence})
	}
}

// heldUntil returns the time until which the work of k relied on its locks. A client cannot notice the loss of a lock
// during a pause, so a final pause does not count.
func (k *compositeCall) heldUntil() time.Duration {
	c, end := k.client, k.ended
	if at, killed := c.world.judge.killedAt[c.name]; killed {
		end = min(end, at)
	}
	for _, pause := range slices.Backward(c.pauses) {
		if pause[0] < end && end <= c.noticedBy(pause[1]) {
			end = pause[0]
		}
	}
	return max(end, k.lastValid)
}

// compositeWorkEnded checks that the context of the work was cancelled when the first of its locks expired, and that the
// work did not lose a lock without a fault.
func (j *judge) compositeWorkEnded(k *compositeCall) {
	c := k.client
	for _, l := range k.locks {
		if until := c.clock.timeOf(0, l.mutex.Until()); until+slack < k.heldUntil() && !c.clockChanges() {
			j.report(k.rule(), "%v worked until %v, but %q was valid only until %v", k, k.heldUntil(), lockNames[l.lock], until)
		}
	}
	if errors.Is(k.cause, redlatch.ErrLost) && j.world.s.isCalm() && k.given == "" {
		j.report(ruleNeedlessLoss, "%v lost a lock at %v, although there were no faults: %v", k, k.ended, k.cause)
	}
}

// isCalm reports whether all requests of s receive their answers in time.
func (s *scenario) isCalm() bool {
	return len(s.faults) == 0 && s.letsCallsSucceed() && !s.hasHookPause() &&
		!slices.ContainsFunc(s.nodes, func(n nodeSpec) bool { return n.wrongRate || s.extras && n.guardAge < time.Hour })
}

// compositeReturned records and checks a composite call that has returned.
func (j *judge) compositeReturned(k *compositeCall, err error) {
	c, s, plan := k.client, j.world.s, &k.cycle.plan
	j.compositeCalls = append(j.compositeCalls, k)
	worked, lost, waited := k.began != never, errors.Is(err, redlatch.ErrLost), min(k.began, k.returned)
	if k.cycle.method != byOnce {
		for _, l := range k.locks {
			j.checkWorkReportsLoss(c, l.value, k.ended, err)
		}
	}
	switch {
	case k.cycle.method == byOnce && !c.killed:
		j.onceReturned(k, err)
	case c.killed, c.closedAt[k.state.epoch] != never:
		return
	case !worked && !lost && !notAcquired(err):
		j.report(ruleResult, "%v has not begun its work, and returned %v", k, err)
	case errors.Is(k.cause, redlatch.ErrLost) && !lost:
		j.report(ruleResult, "the context of %v was cancelled with %v, but the call returned %v", k, k.cause, err)
	case !worked && plan.persistent && (!lost || s.isCalm()):
		j.report(ruleDeadlock, "%v waited from %v to %v, long after all faults and all other work had ended: %v", k, k.start, k.returned, err)
	case !s.isCalm():
	case plan.permits > 0 && s.reconfigures: // a holder with another configuration looks like a split vote, which is retried
	case plan.maxWait > 0 && waited > k.start+plan.maxWait+s.splitVoteTime()+2*s.nodeTimeout(c.id):
		j.report(ruleDuration, "%v waited for %v, although WithMaxWait allows only %v", k, waited-k.start, plan.maxWait)
	case !worked && lost && k.given != "" && j.keptByQuorum(k):
		j.report(ruleHandOver, "%v failed, although a quorum had the key: %v", k, err)
	}
	if plan.permits > 0 && !c.spec.noWait && s.isCalm() {
		j.checkPermitsUsed(k, waited)
	}
	if plan.reads && plan.names == nil && !c.spec.noWait && s.isCalm() {
		j.checkReaderAdmitted(k, waited)
	}
}

// keptByQuorum reports whether a quorum of the nodes had the key that k takes over, during the whole call.
func (j *judge) keptByQuorum(k *compositeCall) bool {
	t := try{mutex: k.mutexes[0], value: k.given}
	return t.mutex.rule().won(t.keptBy(j, k.start, k.returned))
}

// checkPermitsUsed checks that no permit was free for long while k waited until the given time.
func (j *judge) checkPermitsUsed(k *compositeCall, waited time.Duration) {
	s := j.world.s
	for permit := range k.cycle.plan.permits {
		m := &mutex{workerState: &workerState{client: k.client, epoch: k.state.epoch, lock: permitLock(permit)}}
		from, to := j.longestFree(m, history.Call{Start: k.start, End: waited}, s.old|s.new)
		if to-from > j.maxIdle(k.client)+maxPermitIdle {
			j.report(ruleIdle, "%v waited from %v to %v, although permit %d was free from %v to %v", k, k.start, waited, permit, from, to)
		}
	}
}

// maxPermitIdle is how much longer than a plain lock a permit may stay free. The release of a plain lock offers no permit,
// so a waiting client notices that release only with its next request.
const maxPermitIdle = time.Second

// compositeKeyGone checks that a composite call has left no key on a healthy node. The last argument is the time at which
// the key was released or expired.
func (j *judge) compositeKeyGone(node int, k *compositeCall, gone key, at time.Duration) {
	c := k.client
	if k.returned == never || k.cycle.plan.detaches || owner.IsAbandoned(gone.value) || gone.reserved || c.killed || j.world.s.mayRestoreKeys(node, never) {
		return
	}
	fewConnections := j.world.s.fullLinks || c.spec.poolSize > 0
	if fewConnections && len(j.world.s.faults) > 0 && k.cycle.plan.names != nil {
		return // with few connections, the names are released in turn, so a fault of any node delays the later names
	}
	if c.spec.poolSize == 1 {
		return // the requests of all calls can queue up for the only connection of a distant node
	}
	setLate := func(change keyChange) bool { return change.value == k.given && change.at > k.ended }
	if k.given != "" && slices.ContainsFunc(j.world.servers[node].changes, setLate) {
		return // the request of Detach may have reached this node after the release
	}
	if soon := k.returned + 2*c.maxResponseTime() + overtakeTolerance; at > soon && !c.excuses(node, k.start, soon) {
		j.report(ruleKeyReleased, "%s was on node %d until %v, although %v returned at %v and there were no faults", gone.value, node, at, k, k.returned)
	}
}

// compositeHolds returns the periods in which composite calls have relied on their locks.
func (j *judge) compositeHolds() (holds []history.Hold) {
	for _, k := range j.compositeCalls {
		for _, l := range k.locks {
			holds = append(holds, history.Hold{Client: k.client.name, Name: lockNames[l.lock], Value: l.value, From: k.began, To: k.heldUntil()})
		}
	}
	return holds
}

// ruleOf returns the rule that two simultaneous holders of a lock break. At most k clients hold k permits if each permit
// has at most one holder.
func (j *judge) ruleOf(o history.Overlap) string {
	if isReader(o.First.Value) || isReader(o.Second.Value) {
		return ruleReaders
	}
	for _, h := range []history.Hold{o.Second, o.First} {
		if k := j.compositeValues[h.Value]; k != nil {
			return k.rule()
		}
	}
	return ruleExclusion
}
