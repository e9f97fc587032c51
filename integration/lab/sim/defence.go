package sim

import (
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// The scenarios of this file have one node, which gets a new master while a client works. Random scenarios seldom have a holder
// that lasts for many heartbeats, and loses its key without any other fault.

// firstDefenceSeed is the first seed with such a scenario. These seeds end at firstRenewedSeed.
const firstDefenceSeed = firstHotSeed / 4

func hasDefence(seed uint64) bool { return firstDefenceSeed <= seed && seed < firstRenewedSeed }

// addDefence replaces most scenarios with a holder and a rival. The others keep their clients and faults, and get a new master.
func (g *generator) addDefence(s *scenario) {
	if g.chance(0.3) {
		g.addRenewedMutexes(s)
		g.addNewMaster(s, g.upTo(2*s.unit))
		s.parts = g.parts
		return
	}
	s.clients, s.faults, s.guarded = s.clients[:2], nil, false
	for i := range s.clients {
		c := &s.clients[i]
		*c = clientSpec{part: g.part(), rate: c.rate, expiry: s.unit, drift: c.drift, driver: c.driver, fenced: c.fenced, tries: forever}
	}
	end := g.addNewMaster(s, g.share(s.unit, 0.5, 0.8))
	g.addDefender(s, &s.clients[0])
	if cy := &s.clients[0].workers[0].cycles[0]; len(cy.actions) > 1 && cy.actions[0].op == history.Extend && g.chance(0.5) {
		f := &s.faults[0] // the replica has the key, but not its extension
		f.kind, f.at, f.d, f.extent = promote, cy.thinkTime+cy.actions[0].after+beat, g.between(s.unit/1000, s.unit/4), 2*beat
		end = f.end()
	}
	g.addChallenger(s, &s.clients[1], end)
	s.parts = g.parts
}

// addNewMaster adds a fault that loses the key, usually together with the master. It returns when the fault ends.
func (g *generator) addNewMaster(s *scenario, at time.Duration) (end time.Duration) {
	f := fault{part: g.part(), kind: pick(g, restartEmpty, restartOld, promote, promote, replace, replace, evict), at: at}
	if f.kind != evict {
		f.d, f.extent = g.between(s.unit/1000, s.unit/4), at // the data is that from the beginning
	}
	switch {
	case f.kind == replace:
		f.extent = g.between(s.unit/10, 4*s.unit)
	case f.kind != evict && g.chance(0.1):
		f.d = g.share(s.unit, 1, 1.5) // the lock expires during the outage
	}
	s.faults = append(s.faults, f)
	return f.end()
}

// addDefender lets c acquire the lock before the fault, and work for long after it.
func (g *generator) addDefender(s *scenario, c *clientSpec) {
	cy := cycle{part: g.part(), thinkTime: s.unit * 4 / 10, timeout: s.longWait()}
	switch {
	case g.chance(0.3):
		cy.method, cy.workTime, cy.stopTime = pick(g, byDo, byHold, byLead), 3*s.unit, g.upTo(2*s.unit)
	case g.chance(0.4):
		c.renews, cy.workTime = true, g.share(s.unit, 0.5, 3)
	default:
		c.dropIn = g.chance(0.5)
		c.setNX = c.dropIn && g.chance(0.3)
		cy.ending = pick(g, unlock, unlock, unlockLate, unlockTwice, leaveLocked)
		for range 1 + g.IntN(3) {
			cy.actions = append(cy.actions, action{part: g.part(), after: g.share(s.unit, 0.5, 0.9), op: pick(g, 0, history.Extend, history.Extend)})
		}
	}
	if (c.renews || cy.method != byLock) && g.chance(0.2) {
		c.maxHold = g.share(s.unit, 0.5, 2)
	}
	c.workers = []worker{{cycles: []cycle{cy}}}
}

// addChallenger lets c ask for the lock after the given time. It may be new or have used the old master, and may be in a hurry.
func (g *generator) addChallenger(s *scenario, c *clientSpec, after time.Duration) {
	var cycles []cycle
	if g.chance(0.6) {
		first := g.hold(s.unit*3/10, s.unit/20, 0)
		cycles, after = append(cycles, first), after-first.thinkTime
	}
	again := g.hold(after+g.between(beat/10, 2*s.unit), pick(g, s.longWait(), 3*shortPause, shortPause/2), s.unit/8)
	again.tryLock = g.chance(0.2)
	c.workers = []worker{{cycles: append(cycles, again)}}
	if g.chance(0.3) {
		c.dropIn, c.tries = true, pick(g, manyTries, 32, 200)
	}
}
