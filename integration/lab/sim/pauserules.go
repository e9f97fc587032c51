package sim

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/quorum"
)

// This file checks rulePause and ruleKeepsTries, and finds the second holders that default settings must prevent.

// An acquisition is a lock that a call has acquired with a try, and not by taking it over.
type acquisition struct {
	mutex        *mutex
	value        string
	at           time.Duration
	patientUntil patientUntil // has no earliest time if the call may be nested
}

// lockAcquired records a new lock, and checks that it does not rest on the vote of a server that had to pause.
func (j *judge) lockAcquired(m *mutex, value string, at time.Duration) {
	a := &acquisition{m, value, at, m.patientUntil}
	if j.mayBeNested(m) {
		a.patientUntil.earliest = 0
	}
	j.acquisitions[value] = a
	paused := func(l *link, set keyChange) bool { return at+slack < l.certainPause(set.by, a, set.at) }
	if j.restsOn(a, paused) {
		j.report(rulePause, "%s acquired %s at %v with the vote of a server that may have lost locks", m.client.name, value, at)
	}
}

// restsOn reports whether a has had a quorum only together with votes that are barred. A vote is a change that has set the key.
func (j *judge) restsOn(a *acquisition, barred func(*link, keyChange) bool) bool {
	var all, valid quorum.Set
	for i, l := range a.mutex.client.links {
		for _, s := range j.world.serversOf(i) {
			for _, set := range s.changes {
				if set.value != a.value || set.at > a.at || set.reserved || set.by == nil {
					continue
				}
				if all = all.With(i); !barred(l, set) {
					valid = valid.With(i)
				}
			}
		}
	}
	return a.mutex.rule().won(all) && !a.mutex.rule().won(valid)
}

// preventable reports whether default settings promise that the rival does not hold the lock beside the holder. Unlike
// lockAcquired, it does not know how long any pause or delay is.
func (j *judge) preventable(holder, rival history.Hold) bool {
	h, r := j.acquisitions[holder.Value], j.acquisitions[rival.Value]
	if h == nil || r == nil || r.mutex.client.spec.defaultPause() == 0 {
		return false
	}
	holderSpec := h.mutex.client.spec
	covers := holderSpec.expiry <= r.mutex.client.spec.defaultPause()
	return j.restsOn(r, func(l *link, set keyChange) bool {
		who := set.by
		switch {
		case l.witnessedRestart(who):
			return covers && j.reliesOnEarlierKey(h, l.node, who.started, r.at)
		case l.witnessedReplacement(who) > 0:
			return covers && j.reliesOnEarlierKey(h, l.node, who.since, r.at)
		case l.failoverPause(who, r.patientUntil, set.at) > 0:
			return covers && j.reliesOnEarlierKey(h, l.node, who.since+overlap, r.at)
		}
		return j.watchesRestart(h, r, l, set) && j.reliesOnEarlierKey(h, l.node, who.started, r.at)
	})
}

// reliesOnEarlierKey reports whether a server of the node has set the key of h by the first time, for a validity that lasts
// beyond the second time.
func (j *judge) reliesOnEarlierKey(h *acquisition, node int, by, beyond time.Duration) bool {
	spec := h.mutex.client.spec
	drift := time.Duration(float64(spec.expiry)*spec.drift) + slack
	return slices.ContainsFunc(j.world.serversOf(node), func(s *server) bool {
		return slices.ContainsFunc(s.changes, func(set keyChange) bool {
			return set.value == h.value && set.by != nil && set.at <= by && set.until-drift > beyond
		})
	})
}

// keptTries is the most tries that checkKeptTries counts. Their delays outlast the second by which a server's start is uncertain.
const keptTries = 20

// checkKeptTries checks a failed Lock of the drop-in that has begun during the pause after a restart. The tries during that
// pause do not count, unless the call is nested.
func (j *judge) checkKeptTries(ctx context.Context, m *mutex, call history.Call) {
	c := m.client
	if !c.spec.dropIn || m.patientUntil.earliest == 0 || ctx.Err() != nil || m.isClosed() || j.mayBeNested(m) {
		return
	}
	if j.healthy(c, call.Start, call.End).Len() < len(c.links) {
		return
	}
	var voting, untaken quorum.Set
	resumes := never
	for i, l := range c.links {
		who := j.world.servers[i].incarnation.identity
		end := l.restartPause(who)
		if who.since > call.Start || end < call.Start+2*c.maxResponseTime() {
			voting = voting.With(i)
		} else {
			resumes = min(resumes, end)
		}
		if !voting.Has(i) || j.world.servers[i].wasFree(m.lock, "", call.Start, call.End) {
			untaken = untaken.With(i)
		}
	}
	if m.rule().won(voting) || !m.rule().won(untaken) {
		return // the other nodes decide the tries, which therefore count
	}
	left := time.Duration(min(c.spec.tries, keptTries) - 2) // the first try has met the pause, and the next one ends it
	if due := resumes + left*c.spec.shortestDelay(); call.End+slack < due {
		j.report(ruleKeepsTries, "%s's Lock failed at %v, although the pause lasted until %v, and its tries until %v", c.name, call.End, resumes, due)
	}
}
