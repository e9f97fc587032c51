package sim

import (
	"maps"
	"testing"
)

// In each kind of world, some seed lets readers hold a lock together, while writers use locks as well.
func TestReadersOverlap(t *testing.T) {
	missing := map[string]func(*scenario) bool{
		"one node":              func(s *scenario) bool { return len(s.nodes) == 1 },
		"several nodes":         func(s *scenario) bool { return len(s.nodes) > 2 && !s.reconfigures },
		"a joint configuration": func(s *scenario) bool { return s.reconfigures && !s.noLocksInJoint },
		"faults and the guard":  func(s *scenario) bool { return len(s.faults) > 0 && s.guarded },
		"faults and no guard":   func(s *scenario) bool { return len(s.faults) > 0 && !s.guarded },
	}
	for seed := uint64(1); seed <= 500 && len(missing) > 0; seed++ {
		s := generate(firstReaderSeed + seed)
		if j := play(t, s, nil).world.judge; j.readerOverlaps > 0 && j.granted > 0 {
			maps.DeleteFunc(missing, func(_ string, matches func(*scenario) bool) bool { return matches(s) })
		}
	}
	for kind := range missing {
		t.Errorf("got no overlapping readers in worlds with %s, want some", kind)
	}
}
