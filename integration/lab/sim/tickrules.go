package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/owner"
)

// This file checks that each tick has one run, in scenarios where only clients fail: see ruleTickRuns and ruleJobRepeated.

// checkTicks checks all calls of Once.
func (j *judge) checkTicks() {
	if !j.world.s.isSteady() {
		return
	}
	for _, k := range j.compositeCalls {
		if k.cycle.method != byOnce {
			continue
		}
		if k.locks != nil {
			j.checkRunHasTick(k)
		}
		for _, s := range j.successes {
			j.checkStandbyReturns(k, s)
		}
		if j.beginsTick(k) {
			j.checkTickRuns(k)
		}
	}
}

// checkRunHasTick checks that some call before the run of k was not covered by an earlier success.
func (j *judge) checkRunHasTick(k *compositeCall) {
	for _, s := range j.successes {
		if k.began < s.at || s.call == k || !s.isConfirmed() {
			continue
		}
		isNewTick := func(other *compositeCall) bool { return other.start <= k.began && !s.covers(other) }
		if !slices.ContainsFunc(j.compositeCalls, isNewTick) {
			j.report(ruleJobRepeated, "%v ran the job at %v, although the success of %v at %v covered all calls", k, k.began, s.call, s.at)
		}
	}
}

// checkStandbyReturns checks that a standby of the run s returns with its next poll, even if the next tick has begun.
func (j *judge) checkStandbyReturns(k *compositeCall, s success) {
	if k == s.call || !s.isConfirmed() || !s.covers(k) {
		return
	}
	poll := k.pollTime() + j.world.s.splitVoteTime()
	due := max(k.start, s.call.returned) + poll
	if k.returned <= due || k.isStoppedIn(period{k.start, due}) {
		return
	}
	sawHolder := max(k.start, s.call.began)+poll < s.at
	showsSuccess := func(next *compositeCall) bool {
		return next.locks != nil && owner.Follows(next.locks[0].value, s.call.locks[0].value) && due < next.heldUntil()
	}
	retainedUntil, _ := s.retainedUntil()
	if due < min(retainedUntil, s.replacedAt()) || sawHolder && slices.ContainsFunc(j.compositeCalls, showsSuccess) {
		j.report(ruleDuration, "%v stood by until %v, although the job had succeeded for it at %v", k, k.returned, s.at)
	}
}

// beginsTick reports whether k has found the job idle: no success covers k, and each earlier call was over, or could still find
// the key of its success.
func (j *judge) beginsTick(k *compositeCall) bool {
	finished := slices.DeleteFunc(slices.Clone(j.successes), func(s success) bool { return k.start < s.at })
	if slices.ContainsFunc(finished, func(s success) bool { return s.mayCover(k) }) {
		return false
	}
	for _, other := range j.compositeCalls {
		awaits := func(s success) bool { return s.isConfirmed() && s.covers(other) && k.start < s.replacedAt() }
		if other.start < k.start && k.start <= other.keysGone() && !slices.ContainsFunc(finished, awaits) {
			return false
		}
	}
	return true
}

// keysGone returns when the keys that k does not retain after a success are gone at the latest.
func (k *compositeCall) keysGone() time.Duration {
	c := k.client
	if killed, wasKilled := c.world.judge.killedAt[c.name]; wasKilled && killed <= k.returned {
		return killed + 2*c.spec.expiry
	}
	if errors.Is(k.err, dropin.ErrAbandoned) {
		return max(k.returned, k.start+2*k.cycle.minHold) + c.maxResponseTime()
	}
	return k.returned + c.maxResponseTime()
}

// checkTickRuns checks that a run has begun soon after k, which is the first call of its tick.
func (j *judge) checkTickRuns(k *compositeCall) {
	s := j.world.s
	try := s.maxResponseTime() + s.splitVoteTime()
	due := k.start + 2*try + slack // the first try can find the key that the second one replaces
	if slices.ContainsFunc(s.nodes, func(n nodeSpec) bool { return n.age > 0 }) && k.start < youth+coarseness {
		due += shortPause + coarseness
	}
	for _, other := range j.compositeCalls {
		if k.start <= other.began && other.began <= due {
			j.promptTicks++
			return
		}
	}
	if !slices.ContainsFunc(j.compositeCalls, func(other *compositeCall) bool { return other.isStoppedIn(period{k.start, due}) }) {
		j.report(ruleTickRuns, "%v began at %v while no run was under way, but none had begun by %v", k, k.start, due)
	}
}

// isStoppedIn reports whether k has had to end in the given period, because of its limits or the end of its client.
func (k *compositeCall) isStoppedIn(p period) bool {
	c := k.client
	end := min(k.start+k.cycle.timeout, c.closedAt[k.state.epoch])
	if killed, wasKilled := c.world.judge.killedAt[c.name]; wasKilled {
		end = min(end, killed)
	}
	if k.cycle.plan.maxWait > 0 {
		end = min(end, k.start+k.cycle.plan.maxWait)
	}
	if c.spec.noWait && len(c.links) > 1 { // the only try can end in a split vote
		end = min(end, k.start)
	}
	return k.start <= p.to && p.from <= k.returned && end <= p.to
}
