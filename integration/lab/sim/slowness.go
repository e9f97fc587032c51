package sim

import "time"

// This file adds slow servers, stalls and dead idle connections to scenarios. All of them are silent: a client sees no
// error, and must decide how long to wait.

// hasSlowness reports whether addSlowness changes the scenario of a seed. The salt is chosen so that the seeds of
// the tests in this package keep their scenarios.
func hasSlowness(seed uint64) bool { return mix(seed, 0x510f)%5 == 0 }

// addSlowness adds faults that delay the answers of a quorum beyond the node timeout.
func (g *generator) addSlowness(s *scenario) {
	if len(s.faults) == 0 {
		return // some rules apply only to worlds without faults
	}
	if g.chance(0.6) {
		s.faults = nil // other faults often excuse a violation
	}
	for i := range s.clients {
		c := &s.clients[i]
		if c.hookPause > 0 {
			continue
		}
		for j := range c.workers {
			for k := range c.workers[j].cycles {
				if cy := &c.workers[j].cycles[k]; g.chance(0.4) { // work for long enough to need renewals
					cy.method, cy.workTime = max(cy.method, byDo), g.share(c.expiry, 1, 2)
				}
			}
		}
	}
	for range pick(g, 1, 1, 2, 3) {
		g.addSilentFault(s)
	}
	switch {
	case s.unit <= 2*maxPatience || s.reconfigures:
	case g.chance(0.4):
		pick(g, g.overtakenAcquire, g.slowRenewal, g.hungMinority, g.stalledReacquire)(s)
	case g.chance(0.1):
		g.suspendedHolder(s)
	case g.chance(0.3):
		g.stalledDropIn(s)
	case g.chance(0.2):
		g.missedExtension(s)
	}
	s.parts = g.parts
}

// addSilentFault adds a fault that affects one node, or all nodes.
func (g *generator) addSilentFault(s *scenario) {
	f := fault{part: g.part(), kind: pick(g, slowServer, hang, dropIdle), node: -1, client: -1, at: g.upTo(span * s.unit)}
	if g.chance(0.3) {
		f.node = g.IntN(len(s.nodes))
	}
	switch f.kind {
	case slowServer:
		f.d, f.extent = g.between(s.unit/2, 2*span*s.unit), g.between(s.unit/20, s.unit*3/4)
		if g.chance(0.3) {
			f.at = 0
		}
	case hang:
		f.d = g.between(s.unit/20, pick(g, 1, 1, time.Duration(span))*s.unit)
	case dropIdle:
		f.connections = pick(g, 1, 2, 3, 10, 30)
		if s.fullLinks {
			f.connections = fullLink{}.Connections()
		}
	}
	if f.kind != hang || f.node >= 0 {
		s.faults = append(s.faults, f)
		return
	}
	for f.node = range s.nodes {
		s.faults = append(s.faults, f)
		f.part = g.part()
	}
}

// dropIdle makes idle connections to the nodes of f dead. The caller holds the world's mu.
func (w *world) dropIdle(f *fault) {
	for _, c := range w.clients {
		for _, l := range c.links {
			if !f.affects(l.node) {
				continue
			}
			dropped := f.connections
			if l.connections != nil {
				dropped = min(dropped, l.connections.idle)
			} else if l.detours > 0 { // the client has just counted its idle connections, and has opened no further ones
				dropped = min(dropped, usualIdle)
			}
			l.everDead += max(dropped-l.dead, 0)
			l.dead = max(l.dead, dropped)
		}
	}
}

// takeConnection sends m on an idle connection if one is dead, and otherwise on a working connection. A dead connection
// swallows the request, and is not used again.
func (w *world) takeConnection(m *message, now time.Duration) {
	l := m.link()
	if l.dead == 0 || w.healed {
		w.transmit(m, now)
		return
	}
	l.dead--
	l.lastSwallowed = now
	w.countFault(dropIdle)
	w.loseMessage(m)
}
