package sim

import "testing"

// Clients acquire the lock by a grant in a large share of the scenarios with a hot lock.
func TestHotLocksHaveGrants(t *testing.T) {
	const seeds = 40
	withGrants := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		if play(t, generate(firstHotSeed+seed), nil).world.judge.bookings.accepted > 0 {
			withGrants++
		}
	}
	if withGrants < seeds/4 {
		t.Errorf("got grants in %d of %d scenarios, want at least %d", withGrants, seeds, seeds/4)
	}
}

// The numbers of bookings are random, so a history must not depend on them. For the tolerance, see TestSeedsReplay.
func TestHotSeedsReplay(t *testing.T) { checkReplays(t, firstHotSeed, 20, 3) }

func TestHotLocksAlsoHaveThreeNodes(t *testing.T) {
	const seeds = 40
	onThree := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		if len(generate(firstHotSeed+seed).nodes) == 3 {
			onThree++
		}
	}
	if onThree < seeds/8 {
		t.Errorf("got three nodes in %d of %d scenarios, want at least %d", onThree, seeds, seeds/8)
	}
}
