package sim

import "testing"

// Each of these scenarios with composite calls once found a bug, which is fixed now.
func TestCompositeSeedsThatFoundBugs(t *testing.T) {
	for _, c := range []struct {
		seed      uint64
		drop, bug string
	}{
		{10975145723876, "1-5,7-18,20-24,26-28,30-37,39-46", "after a failed takeover, the guard was watched without the caller's context values"},
		{11079508572224, "2-8,11,14,18-26", "the keys of a split vote stayed if WithMaxWait had ended during the first try"},
		{10650260183819, "2-9,11-14,17-18,20-22,25-31,33-37,39-42,44-45,47-53,55-56", "no client tried a permit that each server had offered to another client"},
	} {
		drop, err := parseParts(c.drop)
		if err != nil {
			t.Fatal(err)
		}
		if _, violation := firstViolation(t, generate(c.seed).without(drop)); violation != "" {
			t.Errorf("seed %d (it once found this bug: %s): %s", c.seed, c.bug, violation)
		}
	}
}
