package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/quorum"
)

// This file checks ruleJobDone, ruleJobRepeated, ruleTakeoverDelay and ruleOneTaker. The runs of a job exclude each
// other like the work of any composite call.

// A success is a run of the job that has returned nil while its context was live.
type success struct {
	call *compositeCall
	at   time.Duration
}

// retainedUntil returns the earliest and the latest time at which the retention of s may end, if the nodes are healthy.
func (s success) retainedUntil() (earliest, latest time.Duration) {
	k := s.call
	return s.around(max(k.start+k.cycle.minHold, s.at+k.afterJob()))
}

// isRetainedAt reports whether the retention of s can last until the given time.
func (s success) isRetainedAt(t time.Duration) bool {
	_, latest := s.retainedUntil()
	return t < latest
}

// coversUntil is like retainedUntil, for the time from which a call belongs to a new tick.
func (s success) coversUntil() (earliest, latest time.Duration) {
	k := s.call
	return s.around(max(k.start+k.cycle.minHold, s.at))
}

// around returns the bounds within which drifting clocks and the network can move an end of the retention of s.
func (s success) around(end time.Duration) (earliest, latest time.Duration) {
	k := s.call
	drift := time.Duration(2*k.client.spec.drift*float64(k.cycle.minHold)) + 2*slack
	return end - drift, end + drift + k.client.maxResponseTime()
}

// covers reports whether s is certainly a success for k.
func (s success) covers(k *compositeCall) bool {
	earliest, _ := s.coversUntil()
	return k.start < earliest
}

// mayCover reports whether s can be a success for k, which learns the end of the key only with the answer of a node.
func (s success) mayCover(k *compositeCall) bool {
	_, latest := s.coversUntil()
	return k.start <= latest+k.client.maxResponseTime()
}

// afterJob returns how long a call of Once must retain its key after the job.
func (k *compositeCall) afterJob() time.Duration { return min(k.cycle.minHold, maxAfterJob) }

// isSteady reports whether all requests of s receive their answers in time, unless their client is killed.
func (s *scenario) isSteady() bool { return s.isCalmBeside(kill) }

// isPunctual reports whether all clocks of s are right, and each request is answered in time or fails at once.
func (s *scenario) isPunctual() bool {
	return s.isCalmBeside(kill, restart, restartEmpty, restartOld, promote, replace, evict, refuseCommands, flushScripts, newReplID)
}

// isCalmBeside reports whether s would be calm without its faults of the given kinds.
func (s *scenario) isCalmBeside(kinds ...faultKind) bool {
	rest := *s
	rest.faults = slices.DeleteFunc(slices.Clone(s.faults), func(f fault) bool { return slices.Contains(kinds, f.kind) })
	return rest.isCalm()
}

// onceReturned checks the result of Once.
func (j *judge) onceReturned(k *compositeCall, err error) {
	ran := k.began != never
	switch {
	case err == nil && ran:
		j.jobFinished(k)
	case err == nil:
		j.jobSkipped(k)
	case ran && errors.Is(err, redlatch.ErrTaken), ran && k.cycle.result == fails && !errors.Is(err, errFunction):
		j.report(ruleResult, "%v has run its job, and returned %v", k, err)
	case ran, k.client.closedAt[k.state.epoch] != never:
	case errors.Is(err, dropin.ErrAbandoned):
		j.checkAbandoned(k)
	case !notAcquired(err) && !errors.Is(err, redlatch.ErrLost):
		j.report(ruleResult, "%v has not begun its job, and returned %v", k, err)
	case k.longKey != noLongKey && errors.Is(err, redlatch.ErrTaken):
	case k.cycle.plan.persistent && (j.world.s.isCalm() || !errors.Is(err, redlatch.ErrLost)):
		j.report(ruleDeadlock, "%v stood by from %v to %v, long after all faults and all other work had ended: %v", k, k.start, k.returned, err)
	}
}

// jobFinished checks a call that has run the job, and has returned nil. Its key excludes all other runs like a holder, until the
// next tick can begin.
func (j *judge) jobFinished(k *compositeCall) {
	own := slices.IndexFunc(j.successes, func(s success) bool { return s.call == k })
	if own < 0 {
		j.report(ruleJobDone, "%v returned nil, although its job has not finished: %v", k, k.cause)
		return
	}
	if k.retainedValue() == "" {
		j.report(ruleRetention, "%v returned nil, although it has asked no node to retain its key", k)
		return
	}
	s := j.successes[own]
	covered, _ := s.coversUntil()
	if h, excludes := j.retentionOf(s, k.returned, covered); excludes {
		j.retained = append(j.retained, h)
	}
	j.remember(k, s)
}

// jobSkipped checks a call that has returned nil without running the job.
func (j *judge) jobSkipped(k *compositeCall) {
	switch {
	case len(j.successes) == 0:
		j.report(ruleJobDone, "%v returned nil at %v, although no run of the job has succeeded", k, k.returned)
	case j.world.s.isPunctual() && !slices.ContainsFunc(j.successes, func(s success) bool { return s.mayCover(k) }):
		j.report(ruleJobDone, "%v began at %v, and returned nil for the success of an earlier tick", k, k.start)
	default:
		j.remember(k, j.successes[len(j.successes)-1])
	}
}

// tails returns the periods in which the key of a success waits only for its standbys. It still excludes other runs, until
// the call of a new tick replaces it.
func (j *judge) tails() (holds []history.Hold) {
	for _, s := range j.successes {
		if !s.isConfirmed() {
			continue
		}
		from, _ := s.coversUntil()
		to, _ := s.retainedUntil()
		to = min(to, s.replacedAt())
		if h, excludes := j.retentionOf(s, max(from, s.call.returned), to); excludes {
			holds = append(holds, h)
		}
	}
	return holds
}

// isConfirmed reports whether the call of s has reported that the nodes retain its key.
func (s success) isConfirmed() bool {
	k := s.call
	killed, wasKilled := k.client.world.judge.killedAt[k.client.name]
	return k.returned != never && k.err == nil && (!wasKilled || k.returned <= killed)
}

// replacedAt returns when a new tick has first asked a node to replace the key of s, or the constant "never".
func (s success) replacedAt() time.Duration {
	if key := s.call.client.world.judge.retainedKeys[s.call.retainedValue()]; key != nil {
		return key.replaced
	}
	return never
}

// retentionOf returns a part of the retention of s, and whether it must exclude other runs.
func (j *judge) retentionOf(s success, from, to time.Duration) (h history.Hold, excludes bool) {
	k, scenario := s.call, j.world.s
	if scenario.guarded && slices.ContainsFunc(scenario.clients, func(c clientSpec) bool { return c.guard < k.cycle.minHold }) {
		return h, false // such a guard prevents only overlaps
	}
	return history.Hold{Client: k.client.name, Name: lockNames[0], Value: k.retainedValue(), From: from, To: to}, from < to
}

// retainedValue returns the value under which k has asked the nodes to retain its lock, or "".
func (k *compositeCall) retainedValue() string {
	if k.locks == nil {
		return ""
	}
	return k.client.world.judge.retainedAs[k.locks[0].value]
}

// checkReplacement checks that the call k belongs to a new tick, because it replaces the given retained value.
func (j *judge) checkReplacement(k *compositeCall, retained string) {
	for _, s := range j.successes {
		if s.call.retainedValue() == retained && s.covers(k) && j.world.s.isPunctual() {
			j.report(ruleJobRepeated, "%v began at %v, and replaces %s, which covers it", k, k.start, retained)
		}
	}
}

// checkStandbys checks that no call of Once has run the job in spite of what it must have seen while it stood by.
func (j *judge) checkStandbys() {
	for _, k := range j.compositeCalls {
		if k.cycle.method != byOnce || k.locks == nil {
			continue
		}
		j.checkNoLongKey(k)
		j.checkNoThirdVictim(k)
		for _, s := range j.successes {
			if s.at < k.began && s.covers(k) && s.call.retainedValue() != "" && j.mustSee(k, s.call.retainedValue(), s.call.returned, 1) {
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
	to := from + time.Duration(polls)*k.pollTime() + j.world.s.splitVoteTime() // an earlier try may be under way
	var keyed quorum.Set
	for _, i := range j.healthy(c, k.start, to).Nodes() {
		if s := j.world.servers[i]; s.hadKey(0, value, from, from) && s.hadKey(0, value, to, to) {
			keyed = keyed.With(i)
		}
	}
	return to < k.began && k.mutexes[0].rule().won(keyed)
}

// pollTime returns the longest time from one poll of a healthy standby to the end of the next one.
func (k *compositeCall) pollTime() time.Duration {
	return k.afterJob()/pollsAfterJob + 2*k.client.maxResponseTime()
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
