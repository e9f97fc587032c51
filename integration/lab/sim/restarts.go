package sim

import "time"

// This file gives the nodes and clients their part in the default pause, and aims some scenarios at it. Random scenarios seldom
// lose the key of a holder while a rival that has used the server before is asking.

// hasLostLock reports whether addLostLock replaces the scenario of a seed. The salt is chosen so that the seeds of the tests in
// this package keep their scenarios.
func hasLostLock(seed uint64) bool { return !hasHotLock(seed) && mix(seed, 0x1067)%25 == 0 }

// addIdentities decides what the nodes tell about themselves, and which clients turn the default pause off.
func (g *generator) addIdentities(s *scenario) {
	young := g.chance(0.1)
	for i := range s.nodes {
		n := &s.nodes[i]
		n.appendOnly = g.chance(0.3) || n.appendOnly
		if young {
			n.age = g.between(time.Millisecond, 3*time.Second)
		}
		if g.chance(0.07) {
			n.disclosure = tellsNothing
		}
		if n.disclosure != tells && mix(s.seed, uint64(i))%2 == 0 {
			n.disclosure = rejectsLook
		}
	}
	for i := range s.clients {
		c := &s.clients[i]
		c.unguarded = g.chance(0.1) && c.guard == 0
	}
}

// addLostLock replaces the clients and faults of s. The first client holds a lock while most nodes restart or fail over, and the
// second client then asks for it.
func (g *generator) addLostLock(s *scenario) {
	s.clients, s.faults, s.guarded, s.reconfigures = s.clients[:2], nil, false, false
	s.old |= s.new
	s.new = s.old
	if g.chance(0.3) {
		s.unit = 8 * time.Second // only a long pause stands out from the usual delays after a fault
	}
	for i := range s.clients {
		c := &s.clients[i]
		*c = clientSpec{part: g.part(), rate: c.rate, expiry: s.unit, drift: c.drift, driver: c.driver, fenced: c.fenced, tries: forever}
	}
	for i := range s.nodes {
		s.nodes[i].refusesPermits = false
	}
	switch {
	case s.composite:
		g.groupAfterLoss(s)
	case s.unit > youth:
		pick(g, g.rivalAfterLoss, g.newLeader, g.newLeader, g.callBesidePausedCall, g.turnBesidePausedNode, g.answerAfterRestart)(s)
	default:
		pick(g, g.rivalAfterLoss, g.rivalAfterLoss, g.callWithoutPause, g.triesAfterPause)(s)
	}
	s.parts = g.parts
}

// failMostNodes adds a fault of the given kind to most nodes. It returns when the faults end.
func (g *generator) failMostNodes(s *scenario, kind faultKind, at time.Duration) (end time.Duration) {
	f := fault{kind: kind, at: at, d: g.between(s.unit/1000, s.unit/4)}
	if kind == restartOld || kind == promote {
		f.extent = at // the data is that from the beginning
	}
	for f.node = range s.nodes {
		if f.node <= len(s.nodes)/2 || g.chance(0.5) {
			f.part = g.part()
			s.faults = append(s.faults, f)
		}
	}
	return f.end()
}

// hold returns a cycle that holds the lock for the time work.
func (g *generator) hold(think, timeout, work time.Duration) cycle {
	return cycle{part: g.part(), thinkTime: think, timeout: timeout, actions: []action{{part: g.part(), after: work}}}
}

// longWait returns a timeout for which each pause is short.
func (s *scenario) longWait() time.Duration { return 10 * (s.unit + overlap) }

// rivalAfterLoss lets the second client take a turn, and ask again after the loss of the first client's lock.
func (g *generator) rivalAfterLoss(s *scenario) {
	holder, rival := &s.clients[0], &s.clients[1]
	end := g.failMostNodes(s, pick(g, restartEmpty, restartEmpty, restartOld, restart, promote, promote), s.unit*3/10)
	holder.workers = []worker{{cycles: []cycle{g.hold(s.unit/5, s.unit, g.share(s.unit, 0.5, 1))}}}
	again := g.hold(end+g.upTo(s.unit/2), s.longWait(), s.unit/4)
	again.tryLock = g.chance(0.2)
	rival.workers = []worker{{cycles: []cycle{g.hold(0, s.unit, 0), again}}}
	if g.chance(0.4) {
		rival.dropIn, rival.tries, rival.delay = true, pick(g, 2, 3, manyTries), g.between(s.unit/100, s.unit/20)
	}
	if g.chance(0.3) { // the holder keeps its lock on the nodes that pause
		first := &holder.workers[0].cycles[0]
		first.method, first.timeout, first.workTime = byDo, s.longWait(), s.unit
	}
}

// callWithoutPause lets the second client take a turn, and ask again after an event that must not pause its call.
func (g *generator) callWithoutPause(s *scenario) {
	kind := pick(g, newReplID, restart, promote, promote)
	end := g.failMostNodes(s, kind, s.unit*3/10)
	again := g.hold(end+overlap/2, s.longWait(), 0)
	switch {
	case kind == newReplID:
	case kind == restart:
		for i := range s.nodes {
			s.nodes[i].appendOnly = true
		}
	case g.chance(0.5):
		again.tryLock = true
	default: // the client is idle
		again.thinkTime += overlap + s.unit
	}
	s.clients[1].workers = []worker{{cycles: []cycle{g.hold(0, s.unit, 0), again}}}
}

// triesAfterPause lets the drop-in's Lock begin during the pause after a restart. The first client is new, and keeps the lock
// beyond that pause.
func (g *generator) triesAfterPause(s *scenario) {
	end := g.failMostNodes(s, restartEmpty, s.unit*3/10)
	holder, rival := &s.clients[0], &s.clients[1]
	const expiry = 2 * time.Second // the pause must outlast the usual delays after a fault
	holder.expiry, rival.expiry = expiry, expiry
	work := cycle{part: g.part(), thinkTime: end + slack, timeout: s.longWait(), method: byDo, workTime: 3 * expiry}
	holder.workers = []worker{{cycles: []cycle{work}}}
	rival.workers = []worker{{cycles: []cycle{g.hold(0, s.unit, 0), g.hold(end+g.share(expiry, 0.25, 0.5), 0, 0)}}}
	rival.dropIn, rival.tries, rival.delay = true, keptTries, expiry/20
}

// turnBesidePausedNode lets the second client hold the lock while node 0 pauses. The client must still set its key there.
func (g *generator) turnBesidePausedNode(s *scenario) {
	s.faults = []fault{{part: g.part(), kind: restartEmpty, at: s.unit / 10, d: s.unit / 100}}
	s.clients[1].workers = []worker{{cycles: []cycle{g.hold(0, s.unit, 0), g.hold(s.unit/3, s.longWait(), s.unit/2)}}}
}

// answerAfterRestart pauses the second client while it asks for another lock, so that it reads the answers of the old servers
// only after their restart. It then makes a single try, and asks for a third lock just after the pause.
func (g *generator) answerAfterRestart(s *scenario) {
	asks := s.unit / 10
	resumes := g.failMostNodes(s, restartEmpty, s.unit*3/10) + youth
	s.faults = append(s.faults, fault{part: g.part(), kind: pause, client: 1, at: asks + 2*maxJitter, d: resumes - asks})
	try := g.hold(resumes+s.unit/20, 0, s.unit/4)
	try.tryLock = true
	s.clients[0].workers = []worker{{cycles: []cycle{g.hold(s.unit/5, s.unit, s.unit)}}}
	s.clients[1].workers = []worker{
		{lock: 1, cycles: []cycle{g.hold(0, s.unit, 0)}},
		{lock: 1, cycles: []cycle{g.hold(asks, s.unit, 0)}},
		{cycles: []cycle{try}},
		{lock: 2, cycles: []cycle{g.hold(resumes-youth+s.unit+coarseness+s.unit/20, s.unit/20, 0)}},
	}
}

// newLeader lets a second leader begin just after a restart. The first one has led since long before.
func (g *generator) newLeader(s *scenario) {
	end := g.failMostNodes(s, restartEmpty, g.share(s.unit, 0.3, 1))
	for i, think := range []time.Duration{0, end + g.between(time.Millisecond, youth)} {
		lead := cycle{part: g.part(), thinkTime: think, timeout: s.longWait(), method: byLead, workTime: 2 * s.unit}
		s.clients[i].workers = []worker{{cycles: []cycle{lead}}}
	}
}

// callBesidePausedCall lets two goroutines of the second client ask after a failover. The later one cannot outwait the pause.
func (g *generator) callBesidePausedCall(s *scenario) {
	end := g.failMostNodes(s, promote, s.unit/10)
	other, c := &s.clients[0], &s.clients[1]
	other.expiry, c.expiry = 3*s.unit, 3*s.unit
	c.workers = []worker{
		{cycles: []cycle{g.hold(0, s.unit, 0), g.hold(end, s.longWait(), 0)}},
		{cycles: []cycle{g.hold(end+s.unit/2, 2*s.unit, 0)}},
	}
}

// groupAfterLoss is like rivalAfterLoss for a rival that needs two names. The first client holds only the later one, and the
// rival already has the earlier one when the nodes fail.
func (g *generator) groupAfterLoss(s *scenario) {
	end := g.failMostNodes(s, pick(g, restartEmpty, promote, promote), s.unit*3/10)
	call := func(think, work time.Duration, names ...int) cycle {
		return cycle{part: g.part(), thinkTime: think, timeout: s.longWait(), method: pick(g, byDo, byHold), workTime: work, plan: compositePlan{names: names}}
	}
	holder, rival := &s.clients[0], &s.clients[1]
	holder.composite, rival.composite = true, true
	holder.workers = []worker{{cycles: []cycle{call(s.unit/5, s.unit, 1)}}}
	rival.workers = []worker{{cycles: []cycle{call(0, 0, 0, 1), call(end+g.upTo(s.unit/4), s.unit/4, 0, 1)}}}
}
