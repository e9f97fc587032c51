package sim

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
)

// A client has only settings that a program can choose. The drop-in has tries, retry delays and the other options of redsync,
// but only Lock. The native API has all calls, and none of these options.

// chooseAPIs lets each client use either the drop-in or the native API. In some scenarios, it gives clients the drop-in's
// WithGenValueFunc, or overloads a client.
func (g *generator) chooseAPIs(s *scenario) {
	for i := range s.clients {
		c := &s.clients[i]
		if hasOneValue(s.seed) && !c.shared && !c.composite && g.chance(0.7) {
			c.oneValue = true
		}
		switch {
		case c.oneValue:
			c.useOneValue()
		case c.composite, !c.onlyLocks():
			c.dropIn = false
		case c.dropIn, c.setNX, c.shuffle:
			c.dropIn = true
		case c.delay > 0, c.tries != 1 && c.tries != forever:
			c.dropIn = g.chance(0.5)
		}
	}
	if c := &s.clients[0]; hasOverload(s.seed) && !c.oneValue && !c.composite && !c.shared && !s.reconfigures {
		g.overload(s, c)
	}
	for i := range s.clients {
		if c := &s.clients[i]; !c.dropIn && !c.composite {
			g.makeNative(s, c)
		}
	}
}

// hasOneValue and hasOverload select the seeds whose scenarios chooseAPIs rewrites. The salts are chosen so that the
// seeds of the tests in this package keep their scenarios.
func hasOneValue(seed uint64) bool { return mix(seed, 0x10a8)%12 == 0 }
func hasOverload(seed uint64) bool { return mix(seed, 0x10ae)%12 == 0 }

// onlyLocks reports whether the client never calls Do, Hold or Lead.
func (c *clientSpec) onlyLocks() bool {
	return !slices.ContainsFunc(c.workers, func(w worker) bool {
		return slices.ContainsFunc(w.cycles, func(cy cycle) bool { return cy.method != byLock })
	})
}

// makeNative removes the options of redsync. A client with several tries then waits until its contexts end.
func (g *generator) makeNative(s *scenario, c *clientSpec) {
	c.setNX, c.shuffle, c.delay = false, false, 0
	if c.noWait = c.tries == 1; c.noWait {
		return
	}
	c.tries = forever
	for _, w := range c.workers {
		for i := range w.cycles {
			if cy := &w.cycles[i]; cy.timeout == 0 {
				cy.timeout = g.between(s.unit, 20*s.unit)
			}
		}
	}
}

// dropInSettings returns the settings that the options of the drop-in give to m.
func (m *mutex) dropInSettings() dropin.Settings {
	spec, settings := m.client.spec, dropin.Defaults()
	settings.Tries = spec.tries
	settings.SetNXOnExtend = spec.setNX
	settings.Shuffle = spec.shuffle
	if spec.oneValue {
		settings.Generate = func() (string, error) { return m.beginTry(), nil }
	}
	if spec.delay > 0 || spec.oneValue {
		settings.Delay = m.retryDelay
	}
	return settings
}

// retryDelay returns the time between two tries. Without clientSpec.delay, its range is that of the library.
func (m *mutex) retryDelay(int) time.Duration {
	least, spread := 50*time.Millisecond, 200*time.Millisecond
	if longest := m.client.spec.delay; longest > 0 {
		least, spread = longest/2, longest/2
	}
	delay := least + m.N(spread)
	if m.client.spec.oneValue {
		m.markRound(m.client.world.now() + delay - m.try.started) // only this goroutine writes m.try
	}
	return delay
}
