package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/quorum"
)

// This file checks ruleJobDone, ruleJobRepeated, ruleTakeoverDelay and ruleOneTaker. The runs of a job exclude each other like
// the work of any composite call.

// A success is a run of the job that has returned nil while its context was live.
type success struct {
	call *compositeCall
	at   time.Duration
}

// retainedUntil returns the earliest and the latest time at which the retention of s may end, if the nodes are healthy.
func (s success) retainedUntil() (earliest, latest time.Duration) {
	k := s.call
	end := max(k.start+k.cycle.minHold, s.at+k.afterJob())
	drift := time.Duration(2*k.client.spec.drift*float64(k.cycle.minHold)) + 2*slack
	return end - drift, end + drift + k.client.maxResponseTime()
}

// afterJob returns how long a call of Once must retain its key after the job.
func (k *compositeCall) afterJob() time.Duration { return min(k.cycle.minHold, maxAfterJob) }

// onceReturned checks the result of Once, and records its retention.
func (j *judge) onceReturned(k *compositeCall, err error) {
	ran, calm := k.began != never, j.world.s.isCalm()
	own := slices.IndexFunc(j.successes, func(s success) bool { return s.call == k })
	recent := slices.ContainsFunc(j.successes, func(s success) bool {
		_, latest := s.retainedUntil()
		return k.start <= latest
	})
	switch {
	case err == nil && ran && own < 0:
		j.report(ruleJobDone, "%v returned nil, although its job has not finished: %v", k, k.cause)
	case err == nil && ran:
		j.jobRetained(j.successes[own])
	case err == nil && len(j.successes) == 0:
		j.report(ruleJobDone, "%v returned nil at %v, although no run of the job has succeeded", k, k.returned)
	case err == nil && calm && !recent:
		j.report(ruleJobDone, "%v began at %v, and returned nil for a success whose retention had ended", k, k.start)
	case err == nil:
	case ran && errors.Is(err, redlatch.ErrTaken), ran && k.cycle.result == fails && !errors.Is(err, errFunction):
		j.report(ruleResult, "%v has run its job, and returned %v", k, err)
	case ran, k.client.closedAt[k.state.epoch] != never:
	case !notAcquired(err) && !errors.Is(err, redlatch.ErrLost):
		j.report(ruleResult, "%v has not begun its job, and returned %v", k, err)
	case k.cycle.plan.persistent && (calm || !errors.Is(err, redlatch.ErrLost)):
		j.report(ruleDeadlock, "%v stood by from %v to %v, long after all faults and all other work had ended: %v", k, k.start, k.returned, err)
	}
}

// jobRetained records that the nodes have confirmed the retention of s, which excludes other runs like a holder.
func (j *judge) jobRetained(s success) {
	k, scenario := s.call, j.world.s
	if scenario.guarded && slices.ContainsFunc(scenario.clients, func(c clientSpec) bool { return c.guard < k.cycle.minHold }) {
		return // such a guard prevents only overlaps
	}
	earliest, _ := s.retainedUntil()
	if h := (history.Hold{Client: k.client.name, Name: lockNames[0], Value: k.retainedValue(), From: k.returned, To: earliest}); h.From < h.To {
		j.retained = append(j.retained, h)
	}
}

// retainedValue returns the value under which the nodes retain the lock of k: see world.replaceRetainedValue.
func (k *compositeCall) retainedValue() string { return k.locks[0].value + "/retained" }

// checkStandbys checks that no call of Once has run the job in spite of what it must have seen while it stood by.
func (j *judge) checkStandbys() {
	for _, k := range j.compositeCalls {
		if k.cycle.method != byOnce || k.locks == nil {
			continue
		}
		for _, s := range j.successes {
			if s.at < k.began && j.mustSee(k, s.call.retainedValue(), s.call.returned, 1) {
				j.report(ruleJobRepeated, "%v ran the job at %v, although it stood by while %s was on healthy nodes", k, k.began, s.call.retainedValue())
			}
		}
		for _, holder := range j.compositeCalls {
			overlaps := holder != k && holder.locks != nil && holder.began < k.began && k.began < holder.heldUntil()
			if overlaps && j.delayCovers(k, holder) && j.mustSee(k, holder.locks[0].value, holder.began, 2) {
				j.report(ruleTakeoverDelay, "%v began its job at %v, although it had seen %v, which worked until %v", k, k.began, holder, holder.heldUntil())
			}
		}
	}
}

// mustSee reports whether the standby k has had time for a number of polls after the given time and before its job, while a
// quorum of nodes had the value. No fault may have affected these nodes or the standby since its call began.
func (j *judge) mustSee(k *compositeCall, value string, after time.Duration, polls int) bool {
	c, from := k.client, max(k.start, after)
	poll := k.afterJob()/pollsAfterJob + 2*c.maxResponseTime()
	to := from + time.Duration(polls)*poll + j.world.s.splitVoteTime() // an earlier try may be under way
	var keyed quorum.Set
	for _, i := range j.healthy(c, k.start, to).Nodes() {
		if s := j.world.servers[i]; s.hadKey(0, value, from, from) && s.hadKey(0, value, to, to) {
			keyed = keyed.With(i)
		}
	}
	return to < k.began && k.mutexes[0].rule().won(keyed)
}

// delayCovers reports whether the holder must have stopped once k has held the lock for its own expiry.
func (j *judge) delayCovers(k, holder *compositeCall) bool {
	for i, s := range j.world.servers {
		lostKey := slices.ContainsFunc(s.changes, func(c keyChange) bool { return c.lost == k.locks[0].value })
		if lostKey || s.spec.wrongRate || j.world.s.mayRestoreKeys(i, k.began) {
			return false
		}
	}
	return holder.client.spec.expiry <= k.client.spec.expiry
}

// checkOneTaker checks that no other call has taken the lock over with the value of k, whose work begins. A node that loses
// data can forget a takeover.
func (j *judge) checkOneTaker(k *compositeCall) {
	first := j.takers[k.given]
	j.takers[k.given] = k
	for i := range j.world.servers {
		if j.world.s.mayRestoreKeys(i, k.began) {
			return
		}
	}
	if first != nil {
		j.report(ruleOneTaker, "%v began its work at %v, and %v at %v", first, first.began, k, k.began)
	}
}
