package sim

import (
	"slices"
	"time"
)

// A composite call is built on top of the lock: it acquires one of several permits, acquires several names, or takes
// a lock over by its value. Only the seeds from firstCompositeSeed on have such calls. Their scenarios begin as ordinary
// ones, with the same faults. The generator then converts most clients, and the other clients still use plain locks.

// firstCompositeSeed is greater than the seed of any ordinary scenario.
const firstCompositeSeed = 10_000_000_000_000

// The locks of a world are numbered. The first numNames locks have names that clients use. The remaining locks are the
// permits of lock 0, from permit 1 on.
const (
	numNames   = 3
	maxPermits = 3
	numLocks   = numNames + maxPermits - 1
)

// permitLock returns the number of the lock that stands for a permit of lock 0.
func permitLock(permit int) int {
	if permit == 0 {
		return 0
	}
	return numNames + permit - 1
}

// A compositePlan describes the composite call of a cycle.
type compositePlan struct {
	permits    int   // the argument of WithPermits; 0 without this option
	names      []int // the locks of DoAll or HoldAll, in the order of the argument
	takesOver  bool  // the call takes lock 0 over, if another call has left a value
	detaches   bool  // the call ends with Detach
	reads      bool  // the call uses WithShared: see readers.go
	fatal      bool  // the job of Once kills its client instead of finishing
	exits      bool  // the client ends without closing its Locker, once its call of Once has run the job
	maxWait    time.Duration
	persistent bool // the timeout of the cycle outlasts all faults and all work, so the call must succeed
}

// handsOver reports whether the call uses lock 0 alone, and leaves its value for another call.
func (p *compositePlan) handsOver() bool { return p.permits == 0 && p.names == nil && !p.reads }

// addCompositeCalls converts clients of s, so that they make composite calls.
func (g *generator) addCompositeCalls(s *scenario) {
	s.composite = true
	plan := pick(g, g.permitPlan, g.permitPlan, g.groupPlan, g.groupPlan, g.handOverPlan, g.anyPlan)
	rare, readers := g.outdatedKey, s.seed >= firstReaderSeed
	if readers {
		plan, rare = g.readerPlan, g.staleMarker
	}
	for i := range s.nodes {
		s.nodes[i].refusesPermits = !readers && g.chance(0.1)
	}
	for i := range s.clients {
		if c := &s.clients[i]; i == 0 || g.chance(0.75) {
			g.convertClient(s, c, plan)
		}
	}
	for i := range s.faults {
		if f := &s.faults[i]; f.kind == evict {
			f.lock = g.IntN(numLocks)
		}
	}
	if s.guarded && !s.reconfigures && len(s.clients) >= 3 && len(s.faults) > 0 && g.chance(0.2) {
		rare(s)
	}
	if readers {
		g.adaptToReaders(s)
	}
	if s.letsCallsSucceed() {
		g.makePersistent(s)
	}
	s.parts = g.parts
}

// convertClient gives each cycle of c a composite call. It removes the settings of the drop-in replacement for redsync,
// which has no such calls.
func (g *generator) convertClient(s *scenario, c *clientSpec, plan func(*scenario, *cycle)) {
	c.composite, c.noWait = true, c.tries == 1
	c.tries, c.delay, c.setNX, c.shuffle = forever, 0, false, false
	c.shared, c.hookPause = false, 0
	for range pick(g, 0, 0, 1, 2) {
		if !s.reconfigures && len(s.clients) <= 3 {
			c.workers = append(c.workers, worker{cycles: []cycle{g.cycle(s, c), g.cycle(s, c)}})
		}
	}
	for i := range c.workers {
		for j := range c.workers[i].cycles {
			cy := &c.workers[i].cycles[j]
			*cy = cycle{
				part: cy.part, thinkTime: cy.thinkTime, timeout: cy.timeout, method: pick(g, byDo, byHold),
				workTime: g.between(s.unit/20, 2*s.unit), result: pick(g, succeeds, succeeds, fails),
			}
			if cy.timeout == 0 {
				cy.timeout = g.between(s.unit, 20*s.unit)
			}
			if !c.noWait && g.chance(0.2) {
				cy.plan.maxWait = g.between(s.unit/10, 3*s.unit)
			}
			plan(s, cy)
		}
	}
}

func (g *generator) permitPlan(_ *scenario, cy *cycle) { cy.plan.permits = pick(g, 2, 2, maxPermits) }

func (g *generator) groupPlan(_ *scenario, cy *cycle) {
	cy.plan.names = g.Perm(numNames)[:pick(g, 1, 2, 2, 2, numNames)]
	if g.chance(0.1) {
		cy.plan.names = append(cy.plan.names, cy.plan.names[0])
	}
}

func (g *generator) handOverPlan(s *scenario, cy *cycle) {
	if s.reconfigures { // a detached lock has no client that could delay the change of the configuration
		g.groupPlan(s, cy)
		return
	}
	cy.method, cy.plan.takesOver, cy.plan.detaches = byHold, g.chance(0.7), g.chance(0.6)
	cy.workTime = g.between(s.unit/20, s.unit)
	if cy.plan.takesOver && !cy.plan.detaches {
		cy.method = pick(g, byHold, byDo, byLock)
	}
}

func (g *generator) anyPlan(s *scenario, cy *cycle) {
	pick(g, g.permitPlan, g.groupPlan, g.handOverPlan)(s, cy)
}

// outdatedKey rewrites s to produce a sequence of events that random scenarios hardly ever contain. The first client
// releases the lock, and the second client acquires it. Then replicas are promoted that still have the first key. The
// third client tries to take the lock over with the value of that key.
func (g *generator) outdatedKey(s *scenario) {
	expiry := s.unit
	s.clients, s.faults = s.clients[:3], nil
	for i, cy := range []cycle{
		{method: byHold, workTime: expiry / 5},
		{method: byHold, thinkTime: expiry / 4, workTime: expiry},
		{method: pick(g, byHold, byDo, byLock), thinkTime: g.share(expiry, 0.35, 0.7), workTime: expiry, plan: compositePlan{takesOver: true}},
	} {
		c := &s.clients[i]
		cy.part, cy.timeout = g.part(), 3*expiry
		*c = clientSpec{
			part: g.part(), composite: true, rate: 1, expiry: expiry, drift: c.drift, driver: c.driver, fenced: c.fenced,
			tries: forever, guard: expiry, workers: []worker{{cycles: []cycle{cy}}},
		}
	}
	for node := range s.nodes {
		if g.chance(0.8) {
			s.faults = append(s.faults, fault{part: g.part(), kind: promote, node: node, at: expiry / 3, d: expiry / 100, extent: expiry / 6})
		}
	}
}

// letsCallsSucceed reports whether all clients of s can use the nodes after the faults have ended.
func (s *scenario) letsCallsSucceed() bool {
	waitsForever := len(s.faults) > 0 && slices.ContainsFunc(s.clients, func(c clientSpec) bool { return c.driver == ignoresTimeouts })
	return !waitsForever && !s.highLatency && !s.anyShortTimeout()
}

// makePersistent makes the composite calls of some scenarios wait until all faults have ended, and all other cycles could
// have run one after the other.
func (g *generator) makePersistent(s *scenario) {
	if g.chance(0.3) {
		return
	}
	limit, persistent := time.Minute, []*cycle(nil)
	for _, f := range s.faults {
		if f.kind != loseNotifications {
			limit += f.end() + 2*max(f.extent, -f.extent)
		}
	}
	for _, c := range s.clients {
		if c.needsHelperKeys() && slices.ContainsFunc(s.faults, func(f fault) bool { return f.kind == refuseHelpers }) {
			return // a call ends at once if the nodes deny access to the keys that it requires
		}
		for _, w := range c.workers {
			for i, cy := range w.cycles {
				limit += cy.thinkTime + cy.workTime + cy.minHold + 2*c.guard + 4*c.expiry + time.Duration(len(cy.actions))*s.unit
				if cy.method == byLead {
					limit += cy.timeout
				}
				if c.composite && !c.noWait && cy.plan.maxWait == 0 && !cy.plan.takesOver && g.chance(0.8) {
					persistent = append(persistent, &w.cycles[i])
				}
			}
		}
	}
	for _, cy := range persistent {
		cy.timeout, cy.plan.persistent = limit, true
	}
}
