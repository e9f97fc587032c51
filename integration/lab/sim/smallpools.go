package sim

import "time"

// This file gives the clients of some scenarios a connectionPool.

// hasSmallPools reports whether addSmallPools changes the scenario of a seed. The salt is chosen so that the seeds of
// the tests in this package keep their scenarios.
func hasSmallPools(seed uint64) bool { return mix(seed, 0x9001)%8 == 0 }

// addSmallPools limits the connections of the clients whose drivers respect timeouts.
func (g *generator) addSmallPools(s *scenario) {
	if s.fullLinks {
		return // these links report a limit of their own
	}
	for i := range s.clients {
		if c := &s.clients[i]; c.driver != ignoresTimeouts {
			g.limitConnections(c)
		}
	}
	if s.unit > 2*maxPatience && !s.reconfigures && !s.composite && g.chance(0.5) {
		g.deadPool(s)
	}
	s.parts = g.parts
}

func (g *generator) limitConnections(c *clientSpec) {
	c.poolSize = pick(g, 1, 2, 2, 3, 3, 4, 6, 10)
	c.limitsRenewals = g.chance(0.5)
}

// deadPool rewrites s to produce a sequence of events that random scenarios hardly ever contain. The first client
// holds several locks, and a gateway drops all its idle connections. The renewals then compete for the pool.
func (g *generator) deadPool(s *scenario) {
	g.twoCycles(s, cycle{}, cycle{thinkTime: g.share(s.unit, 1, 2)})
	c := &s.clients[0]
	c.driver = pick(g, bounded, bounded, boundedUnreported)
	c.expiry = pick(g, 1, 1, time.Duration(2)) * s.unit
	g.limitConnections(c)
	spread := pick(g, time.Millisecond, c.expiry/20, c.expiry/3) // of the times at which the renewals are due
	c.workers = nil
	for lock := range pick(g, 1, 2, numNames, numNames) {
		work := cycle{part: g.part(), thinkTime: g.upTo(spread), method: pick(g, byDo, byHold), workTime: 2 * c.expiry}
		c.workers = append(c.workers, worker{lock: lock, cycles: []cycle{work}})
	}
	s.faults = []fault{{part: g.part(), kind: dropIdle, node: -1, client: -1, at: g.upTo(c.expiry), connections: c.poolSize}}
}
