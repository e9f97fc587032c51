package sim

import "testing"

// No scenario combines options of redsync with calls that the drop-in lacks, and many clients use each API.
func TestClientsHaveSettingsOfPrograms(t *testing.T) {
	const seeds = 2000
	clients := make(map[bool]int) // by clientSpec.dropIn
	for _, after := range []uint64{0, firstCompositeSeed, firstReaderSeed, firstHotSeed, firstRenewedSeed, firstOnceSeed} {
		for seed := after + 1; seed <= after+seeds; seed++ {
			for i, c := range generate(seed).clients {
				clients[c.dropIn]++
				countsTries := c.tries != forever && !c.noWait
				hasRedsyncOptions := c.setNX || c.shuffle || c.oneValue || c.delay > 0 || countsTries
				hasNativeCalls := c.composite || !c.onlyLocks()
				if c.dropIn && hasNativeCalls || !c.dropIn && hasRedsyncOptions {
					t.Fatalf("seed %d: no program can have the settings of client %d: %+v", seed, i, c)
				}
			}
		}
	}
	if clients[true] < seeds || clients[false] < seeds {
		t.Errorf("got %d clients of the drop-in, and %d native ones; want at least %d of each", clients[true], clients[false], seeds)
	}
}
