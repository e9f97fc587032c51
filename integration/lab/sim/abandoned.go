package sim

import "time"

// This file checks ruleAbandoned.

const (
	maxDeaths = 2 // the number of dead holders after which a standby gives up

	// minFadingExpiry is the shortest expiry whose last third certainly outlasts the shortest pause between two polls.
	minFadingExpiry = time.Second
)

// checkAbandoned checks a call that has returned dropin.ErrAbandoned. A holder that fails, or is stopped in order, renews its
// key until it releases it.
func (j *judge) checkAbandoned(k *compositeCall) {
	j.abandoned++
	unrenewed := make(map[string]bool)
	for i := range j.world.servers {
		for _, s := range j.world.serversOf(i) {
			for _, change := range s.changes {
				if holder := j.setterOf(change.value); holder != nil && holder.mayMissRenewals() {
					unrenewed[change.value] = true
				}
			}
		}
	}
	if len(unrenewed) < maxDeaths {
		j.report(ruleAbandoned, "%v gave up at %v, although only %d keys can have missed their renewals", k, k.returned, len(unrenewed))
	}
}

// setterOf returns the call of Once that has used a value for its lock or its stand-in, or nil.
func (j *judge) setterOf(value string) *compositeCall {
	if value == "" || isRetained(value) {
		return nil
	}
	for _, c := range j.world.clients {
		if s := c.standIns.withValue(value); s != nil {
			return s.mutex.call
		}
	}
	return j.jobCall(value)
}

// mayMissRenewals reports whether the client of k has died during that call, or a fault may have kept it from a node.
func (k *compositeCall) mayMissRenewals() bool {
	c, w := k.client, k.client.world
	end := min(k.returned, w.now())
	if killed, wasKilled := w.judge.killedAt[c.name]; wasKilled && killed <= end {
		return true
	}
	for i, s := range w.servers {
		if s.spec.wrongRate || w.s.mayRestoreKeys(i, w.now()) || c.excuses(i, k.start, end) {
			return true
		}
	}
	return false
}

// checkNoThirdVictim checks that the call k, which has run the job, has not seen two holders die before.
func (j *judge) checkNoThirdVictim(k *compositeCall) {
	deaths := 0
	for _, holder := range j.compositeCalls {
		if j.mustSeeDie(k, holder) {
			deaths++
		}
	}
	if deaths >= maxDeaths {
		j.report(ruleAbandoned, "%v ran the job at %v, although it had stood by while %d holders died", k, k.began, deaths)
	}
}

// mustSeeDie reports whether the holder has died in its job, and the standby k has polled while a third of its expiry was left.
func (j *judge) mustSeeDie(k, holder *compositeCall) bool {
	killed, wasKilled := j.killedAt[holder.client.name]
	expiry := holder.client.spec.expiry
	if !wasKilled || holder.locks == nil || holder.ended < killed || expiry < minFadingExpiry || !j.world.s.isSteady() {
		return false
	}
	polled := max(k.start, holder.began) + k.pollTime() + j.world.s.splitVoteTime()
	return polled < killed+expiry/4 && j.mustSee(k, holder.locks[0].value, holder.began, 1)
}
