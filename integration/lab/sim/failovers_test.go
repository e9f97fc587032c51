package sim

import "testing"

// Each of these scenarios reaches a known limit of the lock, which the judge must not report as a violation.
func TestLimitsAreExcused(t *testing.T) {
	for seed, limit := range map[uint64]string{
		7762:  "a key is set again while the lock is being released",
		25083: "a key is retained on the new master, and expires on the old one",
		61161: "an acquire arrives after the final release",
	} {
		if _, violation := firstViolation(t, generate(seed)); violation != "" {
			t.Errorf("seed %d (%s): %s", seed, limit, violation)
		}
	}
}
