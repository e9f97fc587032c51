package sim

import "testing"

// Even a few seeds give the rules of Once and of renewed mutexes something to judge.
func TestJobsRunAndMutexesAreRenewed(t *testing.T) {
	var c campaign
	for seed := uint64(1); seed <= 20; seed++ {
		c.add(seed, play(t, generate(firstOnceSeed+seed), nil))
		c.add(seed, play(t, generate(firstRenewedSeed+seed), nil))
	}
	if s := c.totals; s.jobs == 0 || s.skipped == 0 || s.renewed == 0 {
		t.Errorf("got %d jobs, %d calls without a job, and %d renewed mutexes; want some of each", s.jobs, s.skipped, s.renewed)
	}
}

// The scenarios with ticks give each of their rules something to judge.
func TestTicksRunAndJobsAreRemembered(t *testing.T) {
	var c campaign
	covered := func(s *totals) bool { return s.promptTicks > 0 && s.abandoned > 0 && s.restorations > 0 }
	for seed := uint64(firstOnceSeed + 1); seed <= firstOnceSeed+300 && !covered(&c.totals); seed++ {
		if hasTicks(seed) {
			c.add(seed, play(t, generate(seed), nil))
		}
	}
	if s := &c.totals; !covered(s) {
		t.Errorf("got %d prompt ticks, %d calls that gave up, and %d keys set again; want some of each", s.promptTicks, s.abandoned, s.restorations)
	}
}

func TestOnceSeedsReplay(t *testing.T) { checkReplays(t, firstOnceSeed, 20, 3) }

// A standby must not wait for ever for a read that a driver without timeouts has lost.
func TestLostReadOfAStandby(t *testing.T) {
	checkSeed(t, firstOnceSeed+2581, "")
	checkSeed(t, firstOnceSeed+3178, "")
}

// The frequent renewals of a job must not pile up before the release on a slow node.
func TestRenewalsDoNotDelayTheRelease(t *testing.T) {
	checkSeed(t, firstOnceSeed+777, "")
	checkSeed(t, firstOnceSeed+4916, "")
}
