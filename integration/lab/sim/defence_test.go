package sim

import "testing"

// The seeds with a new master must reach stand-ins, or their rules would check nothing.
func TestHoldersSetStandIns(t *testing.T) {
	const seeds, least = 40, 10
	standIns := 0
	for seed := uint64(firstDefenceSeed + 1); seed <= firstDefenceSeed+seeds; seed++ {
		standIns += play(t, generate(seed), nil).world.judge.standIns
	}
	if standIns < least {
		t.Errorf("got %d stand-ins in %d scenarios, want at least %d", standIns, seeds, least)
	}
}

func TestDefenceSeedsReplay(t *testing.T) { checkReplays(t, firstDefenceSeed, 30, 3) }
