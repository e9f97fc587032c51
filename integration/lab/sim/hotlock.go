package sim

import "time"

// A booking lasts for only about ten round trips, and the turns of other scenarios are mostly longer. In the scenarios of
// this file, the clients therefore take many short turns, and the faults begin during those turns. On three nodes, such turns
// split many votes instead.

// firstHotSeed is the first seed whose scenario has a hot lock. These seeds end at firstCompositeSeed.
const firstHotSeed = firstCompositeSeed / 2

func hasHotLock(seed uint64) bool { return firstHotSeed <= seed && seed < firstCompositeSeed }

// hotNodes returns the number of nodes for a seed with a hot lock. A quarter of these seeds have three nodes.
func hotNodes(seed uint64) int {
	if mix(seed, 0x3407)%4 == 0 {
		return 3
	}
	return 1
}

// addHotLock replaces the cycles of the workers by short turns, and moves the faults into that time.
func (g *generator) addHotLock(s *scenario) {
	var trip time.Duration
	for i := range s.clients {
		trip = max(trip, s.maxRoundTrip(i))
	}
	turn := min(max(10*trip, 5*time.Millisecond), s.unit/4) // about as long as a booking
	plain := g.chance(0.8)                                  // otherwise, some clients must not book
	s.guarded = s.guarded && !plain
	for i := range s.nodes {
		s.nodes[i].replicatesQueues = true
	}
	each, turns := pick(g, 6, 10, 20), 0
	for i := range s.clients {
		c := &s.clients[i]
		if plain {
			c.fenced, c.guard = false, 0
		}
		if g.chance(0.8) {
			c.driver = bounded // other drivers do not book
		}
		if c.hookPause == 0 {
			turns += g.addShortTurns(s, c, each, turn)
		}
	}
	busy := turn + time.Duration(turns)*(turn/4+trip)
	for i := range s.clients {
		if c := &s.clients[i]; g.chance(0.1) {
			c.closes = closePlan{1 + g.upTo(busy), g.between(turn, 10*s.unit)}
		}
	}
	if len(s.faults) > 0 { // some rules apply only to worlds without faults
		if g.chance(0.3) {
			s.faults = nil // other faults often excuse a violation
		}
		for range pick(g, 1, 1, 2, 3) {
			s.faults = append(s.faults, g.handoffFault(s, turn))
		}
	}
	for i := range s.faults {
		g.moveFault(&s.faults[i], busy, turn)
	}
	s.parts = g.parts
}

// addShortTurns gives each worker as many cycles as the argument each says, and returns their total. Nearly all of them hold
// the lock for at most the time turn.
func (g *generator) addShortTurns(s *scenario, c *clientSpec, each int, turn time.Duration) (turns int) {
	if g.chance(0.85) {
		c.tries, c.noWait = forever, false
	}
	for i := range c.workers {
		w := &c.workers[i]
		last := w.cycles[0]
		if c.tries == forever && last.timeout == 0 {
			last.timeout = g.between(s.unit, 20*s.unit)
		}
		w.lock, w.cycles = 0, nil
		for range each {
			w.cycles = append(w.cycles, g.shortTurn(s, turn))
			turns++
		}
		if g.chance(0.25) { // a long turn can begin with a grant, too
			last.thinkTime = g.upTo(turn)
			w.cycles[g.IntN(len(w.cycles))] = last
		}
	}
	return turns
}

func (g *generator) shortTurn(s *scenario, turn time.Duration) cycle {
	cy := cycle{
		part:      g.part(),
		thinkTime: g.between(turn/100, turn/3),
		timeout:   g.between(s.unit, 20*s.unit),
		method:    pick(g, byLock, byLock, byDo, byHold),
		actions:   []action{{part: g.part(), after: g.between(turn/20, turn)}},
	}
	if g.chance(0.2) { // the waiter gives up at about the time of its grant
		cy.timeout = g.between(turn/10, 2*turn)
	}
	if g.chance(0.15) {
		cy.ending = pick(g, unlockCancelled, unlockWithTimeout, unlockTwice)
	}
	return cy
}

// handoffFault returns a fault that disturbs a booking or its grant.
func (g *generator) handoffFault(s *scenario, turn time.Duration) fault {
	f := fault{
		part: g.part(), client: g.IntN(len(s.clients)), at: 1, d: g.between(4*turn, 2*s.unit),
		kind: pick(g, loseNotifications, slowNotifications, repeatNotifications, uncountedSubscribers,
			slow, slow, closeConnections),
	}
	if len(s.nodes) > 1 {
		f.node = g.IntN(len(s.nodes))
	}
	switch f.kind {
	case slow: // a few requests arrive after their calls have ended, while the lock stays hot
		f.chance, f.extent = pick(g, 0.03, 0.1), g.between(turn, s.unit)
	case slowNotifications, repeatNotifications:
		f.chance, f.extent = pick(g, 0.3, 0.6, 1), g.between(turn/10, 2*s.unit)
	default:
		f.chance = pick(g, 0.3, 0.6, 1)
	}
	return f
}

// moveFault makes f begin within the time busy. Half of the faults also become about as short as a turn.
func (g *generator) moveFault(f *fault, busy, turn time.Duration) {
	if f.at == 0 {
		return // the fault is meant for the whole scenario
	}
	f.at = 1 + g.upTo(busy)
	if f.d == 0 || g.chance(0.5) {
		return
	}
	shorter := min(f.d, g.between(turn/4, 4*turn))
	f.extent = time.Duration(float64(f.extent) * float64(shorter) / float64(f.d))
	f.d = shorter
}
