package sim

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// This file tells the judge when a node has no vote under default settings. The judge knows which identities each client has
// been told, but not always whether the client was still listening. So it has two bounds: a pause that is certain, for the rules
// of exclusion, and a pause that is possible, for the rules of liveness.

// The judge does not trust the constants of the lock.
const (
	maxPause     = 30 * time.Second
	overlap      = time.Second             // how much longer the pause after a failover is
	shortPause   = 2 * time.Second         // at most the expiry
	youngDelay   = time.Second             // how long Lead delays its work on a young server
	coarseness   = 1100 * time.Millisecond // how much younger a server can seem to be, even with a slow clock
	pausedTryGap = 250 * time.Millisecond  // how late a paused call may notice the end of the pause
)

// A sighting is an answer in which a server has told a client who it is.
type sighting struct {
	*identity
	name              string // of the lock
	asked, served, at time.Duration
	heard             bool // the client was certainly still waiting for the answer
}

// A period is the time from one moment up to another.
type period struct{ from, to time.Duration }

// overlapWith returns the length of the time that belongs to both periods.
func (p period) overlapWith(other period) time.Duration {
	return max(0, min(p.to, other.to)-max(p.from, other.from))
}

// patientUntil bounds the time until which a call can wait. The bounds differ if the judge cannot tell which of two goroutines
// makes the call. They are 0 for a single try.
type patientUntil struct {
	earliest, latest time.Duration

	// If the drop-in's tries suffice for the short pause, each of them has the time tryPatience, up to this deadline.
	eachTryUntil time.Duration
}

const tryPatience = 5 * time.Second

// outwaitsFrom returns from when the rest of a pause with the given end may be at most half of the call's time.
func (u patientUntil) outwaitsFrom(end time.Duration) time.Duration {
	return max(0, end-max(u.latest-end, min(tryPatience/2, u.eachTryUntil-end))) // without the bound, the slack could overflow
}

// beginLock records until when the worker's next call for the lock can wait. The caller must not hold the world's mu.
func (s *workerState) beginLock(ctx context.Context, singleTry bool) {
	c := s.client
	end := never
	if deadline, ok := ctx.Deadline(); ok {
		end = deadline.Sub(c.world.start)
	}
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	switch {
	case c.spec.tries == 1 || c.spec.noWait:
		s.patientUntil = patientUntil{}
	case c.spec.shared:
		s.patientUntil = patientUntil{latest: never}
	case singleTry:
		s.patientUntil = patientUntil{}
	case c.spec.dropIn && c.spec.tries != forever:
		byTries := c.world.now() + time.Duration(c.spec.tries-1)*usualDelay
		s.patientUntil = patientUntil{earliest: min(end, byTries), latest: min(end, byTries+c.firstTryTime())}
		if byTries-c.world.now() >= 2*shortPause {
			s.patientUntil.eachTryUntil = end
		}
	default:
		s.patientUntil = patientUntil{earliest: end, latest: end}
	}
	s.lockBegan = c.world.now()
}

// usualDelay is what the drop-in takes for the time between two tries, unless that time is fixed.
const usualDelay = 150 * time.Millisecond

// firstTryTime bounds the time of a call's first try, after which the drop-in counts the time of its tries.
func (c *client) firstTryTime() time.Duration {
	s := c.world.s
	delays := func(f fault) bool {
		return !f.replacesMaster() && slices.ContainsFunc(c.links, func(l *link) bool { return f.concerns(c, l.node) })
	}
	if slices.ContainsFunc(s.faults, delays) || c.spec.hookPause > 0 || c.spec.poolSize > 0 {
		return never / 2
	}
	return 2*s.nodeTimeout(c.id) + 2*c.maxResponseTime()
}

// mayBeNested reports whether the call of m belongs to the drop-in, and its client may have held another lock meanwhile.
func (j *judge) mayBeNested(m *mutex) bool {
	if !m.client.spec.dropIn {
		return false
	}
	for _, t := range j.tries {
		if t.mutex.client == m.client && t.mutex.lock != m.lock && t.ended >= m.lockBegan {
			return true
		}
	}
	return false
}

// defaultPause returns the duration of the client's pause after a restart, or 0 if it has another protection or none.
func (c *clientSpec) defaultPause() time.Duration {
	if c.guard > 0 || c.unguarded {
		return 0
	}
	return min(c.expiry, maxPause)
}

// recordSighting records the answer a to the request r, if the server has told who it is.
func (l *link) recordSighting(r *requestContext, req protocol.Request, a protocol.Answer, asked, now time.Duration) {
	i := slices.IndexFunc(r.messages, func(m *message) bool { return m.servedBy != nil && m.servedBy.id == a.Server })
	if i < 0 {
		return
	}
	m := r.messages[i]
	heard := r.Err() == nil && now-asked < l.world.s.nodeTimeout(l.client.id)-slack
	l.sightings = append(l.sightings, sighting{m.servedBy, req.Name, asked, m.servedAt, now, heard})
}

// meetings returns the sightings that may be the first one that the client has heard, among those that match. The last result
// is false if the client may have heard none of them.
func (l *link) meetings(matches func(*identity) bool) (candidates []sighting, certain bool) {
	for _, s := range l.sightings {
		if matches(s.identity) {
			if candidates = append(candidates, s); s.heard {
				return candidates, true
			}
		}
	}
	return candidates, false
}

func (who *identity) is(other *identity) bool      { return who == other }
func (who *identity) sameRun(other *identity) bool { return who.run == other.run }

// hasTrueClock reports whether the uptime of the node is right, apart from the drift.
func (l *link) hasTrueClock() bool {
	return !l.world.s.nodes[l.node].wrongRate && !l.world.s.hadFault(serverClock, l.node, never)
}

// witnessedRestart reports whether the client must take the server with the given identity for one that has restarted and may
// have lost locks: it has heard an earlier process first, and has seen no other process running beside this one.
func (l *link) witnessedRestart(who *identity) bool {
	met, _ := l.meetings(who.sameRun)
	if !who.restarted || who.loaded || len(met) == 0 || !l.hasTrueClock() {
		return false
	}
	if slices.ContainsFunc(met, func(s sighting) bool { return s.fed }) {
		return false // it has since been a replica, so the client has met it after a failover
	}
	witnessed := false
	for _, s := range l.sightings {
		if !s.sameRun(who) && s.served > who.started && s.at <= met[len(met)-1].at {
			return false
		}
		witnessed = witnessed || s.heard && s.at < met[0].at
	}
	return witnessed
}

// failoverPause returns the time until which a call must pause on the server with the given identity, because that server has
// succeeded a master that the client has just used. The call has asked that server at the time t. The result is 0 if the call
// need not pause.
func (l *link) failoverPause(who *identity, until patientUntil, t time.Duration) time.Duration {
	met, certain := l.meetings(who.is)
	if !certain || who.restarted {
		return 0
	}
	length, first, last := overlap+l.client.spec.defaultPause(), met[0].at, met[len(met)-1].at
	if spec := l.client.spec; spec.dropIn && spec.tries != forever && time.Duration(spec.tries-1)*usualDelay < 2*length {
		return 0 // the drop-in has only the time of its tries
	}
	justUsed := slices.ContainsFunc(l.sightings, func(s sighting) bool {
		return s.heard && s.id == who.predecessor && s.at < first && last-s.asked < length-slack
	})
	if left := last + length - t; !justUsed || 2*left+slack > until.earliest-t {
		return 0
	}
	return first + length
}

// witnessedReplacement returns when the client has met the server with the given identity, if it must take that server for a
// replacement of one that it has just used. Otherwise, the result is 0.
func (l *link) witnessedReplacement(who *identity) time.Duration {
	met, certain := l.meetings(who.sameRun)
	if !certain || who.fed || who.restarted || !l.hasTrueClock() || l.maySeemOtherTenant(who) {
		return 0
	}
	first, last := met[0], met[len(met)-1]
	var old *sighting
	for _, s := range l.sightings {
		switch {
		case s.sameRun(who) || s.at > last.at:
		case s.identity != l.sightings[0].identity || s.name != first.name || s.name != last.name:
			return 0 // the client may take the server for another shard
		case s.heard && s.at < first.at:
			old = &s
		}
	}
	slowness := time.Duration(float64(last.served-who.started) * l.client.spec.drift / 2)
	if old == nil || old.asked < who.started+coarseness+slowness+last.at-last.served || last.at-old.asked > maxPause-slack {
		return 0
	}
	return first.at
}

// maySeemOtherTenant reports whether the client may take the given server for the shard of another tenant, and then pauses as
// after a failover. Its pool must read the context, and the server must be older than its first look.
func (l *link) maySeemOtherTenant(who *identity) bool {
	return l.world.s.readsCaller && slices.ContainsFunc(l.sightings, func(s sighting) bool { return !s.sameRun(who) }) &&
		!slices.ContainsFunc(l.sightings, func(s sighting) bool { return s.heard && s.asked <= who.started })
}

// restartPause returns the time until which the server with the given identity has no vote for any call, or 0.
func (l *link) restartPause(who *identity) time.Duration {
	spec := l.client.spec
	switch {
	case spec.defaultPause() == 0:
		return 0
	case l.witnessedRestart(who): // the server's clock may be fast
		return who.started + time.Duration(float64(spec.defaultPause())*(1-spec.drift/2))
	}
	if met := l.witnessedReplacement(who); met > 0 {
		return met + spec.defaultPause()
	}
	return 0
}

// shortPauseEnd is like failoverPause, for the short pause on a Locker's only node.
func (l *link) shortPauseEnd(who *identity, until patientUntil, t time.Duration) time.Duration {
	met, certain := l.meetings(who.is)
	if !certain || !l.hasTrueClock() {
		return 0
	}
	spec := l.client.spec
	length, first, last := min(shortPause, spec.defaultPause()), met[0].at, met[len(met)-1].at
	if left := last + length - t; 2*left+slack > until.earliest-t {
		return 0
	}
	if slices.ContainsFunc(l.sightings, func(s sighting) bool { return s.heard && s.id == who.predecessor && s.at < first }) {
		return first + length
	}
	return max(0, who.started+time.Duration(float64(length)*(1-spec.drift/2))) // the server's clock may be fast
}

// certainPause returns the time until which the server with the given identity has no vote for a, whose call has asked it at
// the time t. The result is 0 if there need not be a pause.
func (l *link) certainPause(who *identity, a *acquisition, t time.Duration) time.Duration {
	if l.client.spec.defaultPause() == 0 {
		return 0
	}
	end := max(l.restartPause(who), l.failoverPause(who, a.patientUntil, t))
	if a.mutex.alone() {
		end = max(end, l.shortPauseEnd(who, a.patientUntil, t))
	}
	return end
}

// possiblePauses returns the periods in which the node may have no vote for a call.
func (l *link) possiblePauses(until patientUntil) (pauses []period) {
	if l.client.spec.defaultPause() == 0 {
		return nil
	}
	var known []*identity
	for _, s := range l.sightings {
		if !slices.Contains(known, s.identity) {
			known = append(known, s.identity)
		}
	}
	for _, who := range known {
		if len(known) > 1 {
			pauses = append(pauses, l.possibleRestartPause(who), l.possibleReplacementPause(who), l.possibleFailoverPause(who, until))
		}
		if only := quorum.Set(0).With(l.node); l.world.s.old == only || l.world.s.new == only {
			pauses = append(pauses, l.possibleShortPause(who, until))
		}
	}
	return slices.DeleteFunc(pauses, func(p period) bool { return p.to <= p.from })
}

// possibleRestartPause returns the period in which the start of the given server may pause all calls.
func (l *link) possibleRestartPause(who *identity) period {
	met, _ := l.meetings(who.sameRun)
	last := met[len(met)-1]
	sawOther := slices.ContainsFunc(l.sightings, func(s sighting) bool { return !s.sameRun(who) && s.at <= last.at })
	if who.loaded || !sawOther {
		return period{}
	}
	return period{max(who.started, 0), l.reckonedStart(who) + l.client.spec.defaultPause() + slack}
}

// reckonedStart returns the latest time that the client may take for the start of the given server.
func (l *link) reckonedStart(who *identity) time.Duration {
	met, _ := l.meetings(who.sameRun)
	started := who.started
	for _, s := range met {
		reckoned := s.at
		if l.hasTrueClock() {
			slowness := time.Duration(float64(s.served-who.started) * l.client.spec.drift / 2)
			reckoned = min(s.at, who.started+coarseness+slowness+s.at-s.served)
		}
		started = max(started, reckoned)
	}
	return started
}

// possibleReplacementPause returns the period in which the given server may pause all calls, because it has never been a
// replica, and the client has used another one since its start.
func (l *link) possibleReplacementPause(who *identity) period {
	met, _ := l.meetings(who.is)
	first, last := met[0], met[len(met)-1]
	usedOther := slices.ContainsFunc(l.sightings, func(s sighting) bool {
		return !s.sameRun(who) && s.at <= last.at && (s.asked > who.started || !l.hasTrueClock())
	})
	if who.fed || !usedOther {
		return period{}
	}
	return period{first.asked, last.at + l.client.spec.defaultPause() + slack}
}

// possibleShortPause returns the period in which the given server may pause a call of a Locker that has no other node.
func (l *link) possibleShortPause(who *identity, until patientUntil) period {
	if until.latest == 0 {
		return period{}
	}
	met, _ := l.meetings(who.is)
	first, last := met[0], met[len(met)-1]
	opened := l.reckonedStart(who)
	if slices.ContainsFunc(l.sightings, func(s sighting) bool {
		return (s.promotions != who.promotions || !s.sameRun(who)) && s.at <= last.at
	}) {
		opened = last.at
	}
	length := min(shortPause, l.client.spec.defaultPause())
	earliestEnd := who.started + length
	if !l.hasTrueClock() {
		earliestEnd = first.asked
	}
	earliestEnd = max(first.asked, earliestEnd-time.Duration(float64(length)*l.client.spec.drift))
	return period{max(first.asked, until.outwaitsFrom(earliestEnd)-slack), opened + length + slack}
}

// possibleFailoverPause returns the period in which the client's change to the given server may pause a call.
func (l *link) possibleFailoverPause(who *identity, until patientUntil) period {
	met, _ := l.meetings(who.is)
	length, first, last := overlap+l.client.spec.defaultPause(), met[0], met[len(met)-1]
	justUsed := slices.ContainsFunc(l.sightings, func(s sighting) bool {
		// A wrong uptime can reach back before the restart.
		seemsParallel := !s.sameRun(who) && (!l.hasTrueClock() || l.maySeemOtherTenant(who))
		return (s.promotions != who.promotions || seemsParallel) && s.at <= last.at && first.asked-s.at < length
	})
	if !justUsed {
		return period{}
	}
	return period{max(first.asked, until.outwaitsFrom(first.asked+length)-slack), last.at + length + slack}
}

// mayPause reports whether the node may have no vote for the call of m at some time in the given period.
func (m *mutex) mayPause(node int, from, to time.Duration) bool {
	return slices.ContainsFunc(m.client.links[node].possiblePauses(m.patientUntil), func(p period) bool {
		return p.from <= to && from <= p.to
	})
}

// voting returns the healthy nodes that cannot have paused the call of m in the given period.
func (j *judge) voting(m *mutex, from, to time.Duration) quorum.Set {
	var nodes quorum.Set
	for _, i := range j.healthy(m.client, from, to).Nodes() {
		if !m.mayPause(i, from, to) {
			nodes = nodes.With(i)
		}
	}
	return nodes
}

// pausedTime returns for how long the call of m may have outwaited pauses in the given period.
func (m *mutex) pausedTime(during period) (sum time.Duration) {
	if m.patientUntil.latest == 0 {
		return 0
	}
	for _, l := range m.client.links {
		for _, p := range l.possiblePauses(m.patientUntil) {
			sum += p.overlapWith(during)
		}
	}
	return sum
}

// recoveryPause returns how long a node may still refuse a single try of the client. Only a wrong clock lets a restart seem
// recent for so long. The caller must not hold the world's mu.
func (c *client) recoveryPause() (left time.Duration) {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	for _, l := range c.links {
		for _, p := range l.possiblePauses(patientUntil{}) {
			left = max(left, p.to-c.world.now())
		}
	}
	return left
}
