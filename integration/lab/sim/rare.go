package sim

import (
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// Each generator in this file rewrites a scenario to produce a sequence of events that random scenarios hardly ever
// contain. All of them need an expiry that is well above maxPatience.

// twoCycles replaces the clients of s by two patient clients that run one cycle each, with a single try.
func (g *generator) twoCycles(s *scenario, first, second cycle) {
	s.clients, s.guarded = s.clients[:2], false
	for i, cy := range []cycle{first, second} {
		c := &s.clients[i]
		cy.part = g.part()
		*c = clientSpec{part: g.part(), rate: 1, expiry: s.unit, drift: c.drift, driver: c.driver, tries: 1, workers: []worker{{cycles: []cycle{cy}}}}
	}
}

// overtakenAcquire delays the first client's acquire until a second copy has overtaken it. The client may release the
// lock before the first copy arrives, which then sets the key again.
func (g *generator) overtakenAcquire(s *scenario) {
	extend := action{part: g.part(), after: g.between(time.Millisecond, maxPatience), op: history.Extend}
	g.twoCycles(s, cycle{actions: []action{extend}}, cycle{thinkTime: g.upTo(s.unit)})
	s.faults = []fault{{part: g.part(), kind: slow, node: -1, d: 2 * maxJitter, extent: maxPatience}}
}

// slowRenewal makes the nodes slower than a call can wait, while the first client renews its lock.
func (g *generator) slowRenewal(s *scenario) {
	expiry := pick(g, 2, time.Duration(5)) * s.unit
	g.twoCycles(s, cycle{method: byDo, workTime: 2 * expiry}, cycle{thinkTime: g.share(expiry, 1, 2)})
	s.clients[0].expiry = expiry
	s.faults = []fault{{part: g.part(), kind: slowServer, node: -1, at: expiry / 10, d: 2 * expiry, extent: g.between(maxPatience, expiry*2/3)}}
}

// hungMinority splits the vote of the second client while node 0 hangs. The last node has lost the holder's key.
func (g *generator) hungMinority(s *scenario) {
	g.twoCycles(s, cycle{actions: []action{{part: g.part(), after: s.unit * 3 / 4}}}, cycle{thinkTime: s.unit / 4})
	s.faults = []fault{
		{part: g.part(), kind: evict, node: len(s.nodes) - 1, at: s.unit / 8},
		{part: g.part(), kind: hang, node: 0, at: s.unit / 8, d: s.unit},
	}
}

// stalledReacquire makes all nodes slow before the first client acquires its expired lock again.
func (g *generator) stalledReacquire(s *scenario) {
	extend := action{part: g.part(), after: g.share(s.unit, 0.9, 1.1), op: history.Extend}
	g.twoCycles(s, cycle{actions: []action{extend}}, cycle{thinkTime: g.share(s.unit, 1, 2)})
	s.clients[0].setNX = true
	s.faults = []fault{{part: g.part(), kind: slowServer, node: -1, at: s.unit / 2, d: 2 * s.unit, extent: g.upTo(s.unit)}}
}

// suspendedHolder suspends the machine of the first client until the second client has the lock. The function of the
// first client sleeps meanwhile, so only the Locker can notice that the wall clock has jumped.
func (g *generator) suspendedHolder(s *scenario) {
	g.twoCycles(s, cycle{method: byDo, workTime: 3 * s.unit}, cycle{thinkTime: s.unit * 3 / 2, actions: []action{{part: g.part(), after: s.unit / 2}}})
	s.faults = []fault{{part: g.part(), kind: suspend, client: 0, at: g.share(s.unit, 0.02, 0.3), d: s.unit * 3 / 2}}
}

// stalledDropIn makes all nodes hang for longer than a native call waits, just before the drop-in acquires, extends or
// releases the lock.
func (g *generator) stalledDropIn(s *scenario) {
	step := s.unit / 16
	actions := []action{{part: g.part(), after: step, op: history.Extend}, {part: g.part(), after: step}}
	g.twoCycles(s, cycle{thinkTime: step, actions: actions}, cycle{thinkTime: 2 * s.unit})
	s.clients[0].dropIn = true
	at, d := g.upTo(3*step), g.between(maxPatience, s.unit)
	s.faults = nil
	for node := range s.nodes {
		s.faults = append(s.faults, fault{part: g.part(), kind: hang, node: node, at: at, d: d})
	}
}

// missedExtension makes node 0 lose the first client's extension. That client then keeps the lock until long after the fault.
func (g *generator) missedExtension(s *scenario) {
	actions := []action{{part: g.part(), after: s.unit / 8, op: history.Extend}, {part: g.part(), after: s.unit * 3 / 4}}
	g.twoCycles(s, cycle{actions: actions}, cycle{thinkTime: 2 * s.unit})
	s.faults = []fault{{part: g.part(), kind: loseRequests, node: 0, client: -1, at: s.unit / 16, d: s.unit / 8}}
}

// overload gives a client more workers than the lock can serve before their deadlines. The first worker is patient.
func (g *generator) overload(s *scenario, c *clientSpec) {
	c.tries, c.noWait, c.dropIn = forever, false, c.setNX || c.shuffle
	c.workers = make([]worker, pick(g, 3, 4, 6))
	limit := g.between(s.unit/4, 2*s.unit)
	for i := range c.workers {
		for range 3 {
			work := action{part: g.part(), after: g.upTo(limit)}
			cy := cycle{part: g.part(), thinkTime: g.upTo(limit), timeout: limit, actions: []action{work}}
			if i == 0 {
				cy.timeout *= 10
			}
			c.workers[i].cycles = append(c.workers[i].cycles, cy)
		}
	}
	s.parts = g.parts
}
