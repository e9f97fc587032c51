package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// This file checks ruleDefence. Unlike a hold, the work of a holder does not end with the loss or the expiry of a renewed lock.

// beat is the time between two requests of the heartbeat, and between two attempts to set a stand-in.
const beat = 250 * time.Millisecond

// defenceTime returns how long a healthy holder may need to set its stand-in on a free lock.
func (c *client) defenceTime() time.Duration { return 2*beat + 4*c.maxResponseTime() }

// defends reports whether the settings of m allow a stand-in.
func (m *mutex) defends() bool {
	spec := m.client.spec
	return m.alone() && spec.defaultPause() > 0 && spec.expiry <= maxPause && !spec.oneValue && (m.call == nil || m.call.given == "")
}

// renewed reports whether the locks of m are renewed in the background.
func (m *mutex) renewed() bool { return m.forWork || m.call != nil || m.client.spec.renews }

// latestNewMaster returns the fault that has last brought the node back by the given time, or nil.
func (s *scenario) latestNewMaster(node int, by time.Duration) (latest *fault) {
	for i := range s.faults {
		if f := &s.faults[i]; f.replacesMaster() && f.node == node && f.end() <= by && (latest == nil || f.end() > latest.end()) {
			latest = f
		}
	}
	return latest
}

// checkDefences checks that no rival has acquired a lock that its holder had to defend.
func (j *judge) checkDefences(holds []history.Hold) {
	for _, value := range slices.Sorted(maps.Keys(j.acquisitions)) {
		h := j.acquisitions[value]
		if !h.mutex.defends() {
			continue
		}
		own := slices.IndexFunc(holds, func(hold history.Hold) bool { return hold.Value == value })
		if own < 0 {
			continue
		}
		end := j.workEnd(h, holds[own])
		for _, rival := range holds {
			r := j.acquisitions[rival.Value]
			excludes := rival.Name == holds[own].Name && rival.Value != value && !(isReader(value) && isReader(rival.Value))
			if r != nil && excludes && h.at < r.at && r.at < end && j.mustKeepOut(h, r, lockIndex(rival.Name)) {
				j.report(ruleDefence, "%s worked under %s from %v to %v, but %v", holds[own].Client, value, h.at, end, rival)
			}
		}
	}
}

// workEnd returns until when the holder h has needed its key. The argument hold is its first hold.
func (j *judge) workEnd(h *acquisition, hold history.Hold) time.Duration {
	m, t := h.mutex, j.tries[h.value]
	if m.call != nil || !m.renewed() || t.unlockCalls == 0 {
		return hold.To
	}
	end := min(t.unlockCalled, j.maxHoldEnd(m, h.value))
	if first := slices.IndexFunc(j.calls, func(c history.Call) bool { return c.Value == h.value && c.Op == history.Unlock }); first >= 0 {
		end = min(end, j.calls[first].Start) // the program may call Unlock twice
	}
	return end
}

// mustKeepOut reports whether a new master has lost the key of h or its extension, and h was in time to keep the rival r out.
func (j *judge) mustKeepOut(h, r *acquisition, lock int) bool {
	c, node := h.mutex.client, h.mutex.rule()[0].Nodes()[0]
	s := j.world.servers[node]
	f := j.world.s.latestNewMaster(node, r.at)
	if f == nil || f.at < h.at || s.spec.disclosure != tells || s.spec.wrongRate || !r.mutex.alone() || h.mutex.isClosed() || c.spec.shared {
		return false
	}
	if c.excusesBeside(f, node, h.at-maxPatience, r.at) || !s.wasFree(lock, h.value, f.end(), f.end()) {
		return false
	}

	var vote keyChange
	for _, set := range s.changes {
		if set.value == r.value && set.isNew && set.at <= r.at {
			vote = set
		}
	}
	if vote.by == nil || vote.at < f.end() {
		return false
	}
	own := []string{h.value}
	if standIn := c.standIns.forLock(h.value); standIn != nil {
		own = append(own, standIn.value)
	}
	if slices.ContainsFunc(s.changes, func(set keyChange) bool {
		return set.value != "" && slices.Contains(own, set.value) && f.end() < set.at && set.at < vote.at
	}) {
		return true
	}
	arrives := vote.at
	if l := r.mutex.client.links[node]; l.client.spec.defaultPause() > 0 {
		arrives = max(arrives, l.shortPauseEnd(vote.by, r.patientUntil, vote.at))
	}
	return max(f.end(), s.takenUntil(lock, h.value, vote.at))+c.defenceTime() < arrives
}

// takenUntil returns the latest time before the given one at which the lock had a key without the value own.
func (s *server) takenUntil(lock int, own string, before time.Duration) (until time.Duration) {
	for i, p := range s.past {
		if k := p.keys[lock]; p.at < before && k.value != "" && k.value != own {
			end := min(before, s.trueTime(k.expires+1))
			if i+1 < len(s.past) {
				end = min(end, s.past[i+1].at)
			}
			until = max(until, end)
		}
	}
	return until
}
