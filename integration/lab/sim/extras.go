package sim

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// Half of the scenarios test additional features: Do, fencing tokens, the restart guard, Close, and the replacement of
// nodes. The generator first builds a basic scenario, and then adds these features with a separate source of random
// numbers. As a result, changing the features does not change the basic scenarios.

// extrasSalt is hashed with a seed to decide whether the seed's scenario gets the additional features. The value is
// chosen so that no scenario in TestSeedsThatFoundBugs gets them.
const extrasSalt = 3404

// hasExtras reports whether the scenario of a seed has the additional features.
func hasExtras(seed uint64) bool { return mix(seed, extrasSalt)&1 == 1 }

// A functionResult determines how the function of a cycle ends.
type functionResult uint8

const (
	succeeds functionResult = iota
	fails
	panics
)

// A closePlan determines when a client closes its Locker.
type closePlan struct {
	after   time.Duration // the time until the client calls Close; 0: it never does
	timeout time.Duration // the timeout of the context of Close
}

// addExtras adds the additional features to a scenario.
func (g *generator) addExtras(s *scenario) {
	s.extras = true
	for i := range s.nodes {
		g.setNodeAge(s, &s.nodes[i])
	}
	guard := time.Duration(0)
	if s.guarded = g.chance(0.5); s.guarded || g.chance(0.1) {
		for i := range s.clients {
			guard = max(guard, s.clients[i].expiry)
		}
	}
	fenced, functionChance := g.chance(0.6), pick(g, 0, 0.3, 1, 1)
	s.noLocksInJoint = s.reconfigures && g.chance(0.5)
	for i := range s.clients {
		c := &s.clients[i]
		for range pick(g, 0, 2, 3) {
			if s.reconfigures { // the client needs more cycles to reach the new configuration
				c.workers[0].cycles = append(c.workers[0].cycles, g.cycle(s, c))
			}
		}
		if s.guarded || guard > 0 && g.chance(0.5) {
			c.guard = time.Duration(float64(guard) * pick(g, 1, 1, 1.5, 3))
		}
		c.fenced = fenced && !g.chance(0.1)
		if g.chance(0.2) {
			c.maxHold = g.between(s.unit/4, 3*s.unit)
		}
		if g.chance(0.05) {
			c.closes = closePlan{g.between(s.unit/100, span*s.unit), g.between(s.unit/100, 10*s.unit)}
		}
		g.addFunctions(s, c, functionChance)
		if c.shared && g.chance(0.5) {
			g.addForeignUnlocks(s, c)
		}
	}
	if !g.noFaults {
		for range pick(g, 0, 1, 1, 2, 3) {
			s.faults = append(s.faults, g.extraFault(s))
		}
	}
	if s.guarded && len(s.nodes) == 3 && !s.reconfigures && !g.noFaults && g.chance(0.1) {
		g.lostVote(s)
	}
	s.parts = g.parts
}

// lostVote rewrites s to produce a sequence of events that random scenarios hardly ever contain. The first client holds
// the lock on nodes 0 and 1. Shortly before the lock expires, node 2 grants the lock to the second client, and then
// loses its data. Meanwhile, messages to node 0 have become slow. Then the first client extends its lock.
func (g *generator) lostVote(s *scenario) {
	s.clients = s.clients[:2]
	expiry := s.unit
	late := func() time.Duration { return g.share(expiry, 0.85, 0.98) }
	for i := range s.clients {
		s.clients[i] = clientSpec{part: g.part(), rate: 1, expiry: expiry, drift: s.clients[i].drift, timeout: 0.5, tries: 1, guard: expiry, dropIn: true, setNX: i == 0}
	}
	extend := action{part: g.part(), after: late(), op: history.Extend}
	s.clients[0].workers = []worker{{cycles: []cycle{{part: g.part(), actions: []action{extend, {part: g.part(), after: expiry / 2}}}}}}
	s.clients[1].workers = []worker{{cycles: []cycle{{part: g.part(), thinkTime: late(), actions: []action{{part: g.part(), after: expiry / 2}}}}}}
	s.faults = []fault{
		{part: g.part(), kind: partition, node: 2, client: 0, d: expiry / 2},
		{part: g.part(), kind: slow, node: 0, at: expiry / 2, d: expiry, extent: expiry / 2},
		{part: g.part(), kind: restartEmpty, node: 2, at: late(), d: expiry / 1000},
	}
}

// addForeignUnlocks makes one worker of a client unlock the Mutex that the other worker has locked.
func (g *generator) addForeignUnlocks(s *scenario, c *clientSpec) {
	c.hookPause = g.between(s.unit/100, s.unit/4)
	for i := range c.workers {
		for j := range c.workers[i].cycles {
			cy := &c.workers[i].cycles[j]
			cy.unlocksOther, cy.actions, cy.ending = i == 1, nil, unlock
			if cy.method = byLock; i == 0 {
				cy.method = byDo
			}
			cy.workTime = g.between(s.unit/10, 3*s.unit)
		}
	}
}

// hasHookPause reports whether a hook pauses any of the clients after Lock has succeeded.
func (s *scenario) hasHookPause() bool {
	return slices.ContainsFunc(s.clients, func(c clientSpec) bool { return c.hookPause > 0 })
}

// setNodeAge chooses the time on a node's clock, and the age of the data on the node.
func (g *generator) setNodeAge(s *scenario, n *nodeSpec) {
	difference := pick(g, time.Millisecond, s.unit/50, s.unit/50, s.unit)
	n.clock = time.Hour + g.upTo(difference)
	n.guardAge = time.Hour
	if !g.noFaults && g.chance(0.1) {
		n.guardAge = g.between(s.unit/100, 2*s.unit)
	}
	if g.chance(0.5) {
		n.fenceAge = g.between(s.unit, time.Hour)
	}
}

// addFunctions makes some cycles of a client use Do.
func (g *generator) addFunctions(s *scenario, c *clientSpec, chance float64) {
	for i := range c.workers {
		for j := range c.workers[i].cycles {
			cy := &c.workers[i].cycles[j]
			if !g.chance(chance) {
				continue
			}
			cy.method = byDo
			if g.chance(0.6) {
				cy.workTime = g.between(s.unit/10, 3*s.unit)
			}
			cy.result = pick(g, succeeds, succeeds, succeeds, succeeds, fails, fails, panics)
		}
	}
}

// addHoldAndLead adds Hold, Lead, WithMinHold and WithNoWait to a scenario. Half of the scenarios with additional
// features are changed in this way.
func (g *generator) addHoldAndLead(s *scenario) {
	withLead, allAtOnce, longest := g.chance(0.4), g.chance(0.1), time.Duration(0)
	if allAtOnce { // all clients try to acquire the lock at the same moment, and do not wait for it
		s.faults = nil
		for i := range s.nodes {
			s.nodes[i].guardAge = time.Hour // so that the restart guard allows the node to grant locks
		}
	}
	for i := range s.clients {
		c := &s.clients[i]
		if c.hookPause > 0 {
			continue
		}
		if allAtOnce {
			c.tries = 1
		}
		c.noWait = c.tries == 1
		if withLead && !c.noWait {
			c.tries = forever
		}
		for j := range c.workers {
			for k := range c.workers[j].cycles {
				cy := &c.workers[j].cycles[k]
				if allAtOnce {
					cy.thinkTime, cy.timeout = 0, 0
				}
				if g.chance(0.6) {
					cy.method = pick(g, byDo, byDo, byHold, byLead)
				}
				if cy.method == byLead && c.tries != forever {
					cy.method = byHold
				}
				if c.tries == forever && cy.timeout == 0 {
					cy.timeout = g.between(s.unit, 20*s.unit)
				}
				if cy.method == byHold {
					cy.result = succeeds // Release has no argument for reporting that the work failed
				}
				if (cy.method == byDo || cy.method == byHold) && g.chance(0.5) {
					cy.minHold = g.between(s.unit/10, 4*s.unit)
					longest = max(longest, cy.minHold)
				}
			}
		}
	}
	for i := range s.clients {
		if c := &s.clients[i]; c.guard > 0 {
			c.guard = max(c.guard, longest)
		}
	}
	if len(s.nodes) == 1 && !g.noFaults && !allAtOnce && g.chance(0.1) {
		g.lateRenewal(s)
	}
	s.parts = g.parts
}

// lateRenewal rewrites s to produce a sequence of events that random scenarios hardly ever contain. The first client
// sends a renewal, which takes a long time to arrive. In the meantime, this client finishes its work, and the node
// keeps the lock's key because of WithMinHold. The second client waits for the lock.
func (g *generator) lateRenewal(s *scenario) {
	s.clients, s.guarded = s.clients[:2], false
	expiry := s.unit
	for i := range s.clients {
		s.clients[i] = clientSpec{part: g.part(), rate: 1, expiry: expiry, drift: s.clients[i].drift, tries: forever}
	}
	work := cycle{part: g.part(), timeout: expiry, method: byDo, workTime: g.share(expiry, 0.4, 0.6), minHold: 3 * expiry}
	wait := cycle{part: g.part(), timeout: 5 * expiry, thinkTime: expiry / 2}
	s.clients[0].workers = []worker{{cycles: []cycle{work}}}
	s.clients[1].workers = []worker{{cycles: []cycle{wait}}}
	s.faults = []fault{{part: g.part(), kind: slow, node: 0, at: expiry * 3 / 10, d: expiry / 20, extent: expiry}}
}

// extraFault returns a random fault that tests the additional features.
func (g *generator) extraFault(s *scenario) fault {
	f := fault{
		part:   g.part(),
		kind:   pick(g, restart, restartEmpty, restartEmpty, restartOld, promote, promote, failOverAndBack, failOverAndBack, newReplID, loseFences, loseSubscriptions, refuseHelpers, refuseHelpers),
		node:   g.IntN(len(s.nodes)),
		client: g.IntN(len(s.clients)),
		at:     g.upTo(span * s.unit),
	}
	switch f.kind {
	case restart, restartEmpty, restartOld, promote:
		f.d = g.between(s.unit/1000, s.unit/2)
	case failOverAndBack:
		f.d = g.between(s.unit/1000, s.unit/2)
	}
	switch f.kind {
	case refuseHelpers:
		f.d = g.between(s.unit/10, 2*s.unit)
	case restartOld, promote:
		f.extent = g.between(s.unit/100, s.unit)
	case failOverAndBack:
		// The original master takes over again soon, possibly before any client has sent a request to the replica. A
		// large extent means that many writes are lost.
		f.extent = g.share(s.unit, 0.2, 1.5)
	}
	return f
}
