package renewer

import (
	"testing"

	"github.com/redlatch/redlatch/internal/lock/machine"
)

// Locks on the same machine share a clock. At most one clock remains without locks.
func TestLocksOfAMachineShareAClock(t *testing.T) {
	var r Renewer
	var locks []*Lock
	for range 3 {
		l := NewLock(machine.Real{}, func() {})
		r.Add(l, clockInterval)
		locks = append(locks, l)
	}
	if len(r.clocks) != 1 {
		t.Errorf("three locks have %d clocks, want 1", len(r.clocks))
	}
	for _, l := range locks {
		r.Remove(l)
	}
	if len(r.clocks) > 1 {
		t.Errorf("%d clocks are left, want at most one", len(r.clocks))
	}
}
