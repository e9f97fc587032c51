package main

import "fmt"

// seeds tells how many seeds of each kind the simulator plays.
type seeds struct{ ordinary, composite, readers, hot, renewed, once, defence int }

// seeds returns the seeds within which the simulator must find m.
func (m *mutant) seeds() seeds {
	switch {
	case m.needsCompositeCalls():
		return seeds{composite: m.limit}
	case m.needsReaders():
		return seeds{readers: m.limit}
	case m.needsHotLock():
		return seeds{hot: m.limit}
	case m.needsRenewedMutexes():
		return seeds{renewed: m.limit}
	case m.needsOnce():
		return seeds{once: m.limit}
	case m.needsNewMaster():
		return seeds{defence: m.limit}
	}
	return seeds{ordinary: m.limit}
}

// seedsOf returns all seeds that any of the given mutants may play.
func seedsOf(mutants []mutant) seeds {
	var all seeds
	for _, m := range mutants {
		s := m.seeds()
		all.ordinary = max(all.ordinary, s.ordinary)
		all.composite = max(all.composite, s.composite)
		all.readers = max(all.readers, s.readers)
		all.hot = max(all.hot, s.hot)
		all.renewed = max(all.renewed, s.renewed)
		all.once = max(all.once, s.once)
		all.defence = max(all.defence, s.defence)
	}
	return all
}

func (s seeds) total() int {
	return s.ordinary + s.composite + s.readers + s.hot + s.renewed + s.once + s.defence
}

// flags returns the simulator's flags for s.
func (s seeds) flags() []string {
	return []string{
		fmt.Sprint("-sim.seeds=", s.ordinary),
		fmt.Sprint("-sim.composite=", s.composite),
		fmt.Sprint("-sim.readers=", s.readers),
		fmt.Sprint("-sim.hot=", s.hot),
		fmt.Sprint("-sim.renewed=", s.renewed),
		fmt.Sprint("-sim.once=", s.once),
		fmt.Sprint("-sim.defence=", s.defence),
	}
}
