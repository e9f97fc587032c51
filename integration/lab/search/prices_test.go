package search

import (
	"maps"
	"slices"
	"time"
)

// prices lists the losses that integration/lab/limits.md states, by the release against which they were measured. A loss needs a
// measurement against both judges, and may affect an ordinary program only if redsync has the same loss.
//
// Only the last release has prices, so delete them when you replace the release in .ci/releases.
var prices = map[string][]allowance{}

// A pausePrice accepts what the pause costs against redsync in some measures. That depends on the length of the run, so no
// fixed ceiling is narrow. The ceiling is redsync's own figure if its outage lasts as long as the outage and the pause together.
type pausePrice struct {
	knobs    string // see [allowance]
	measures []*measure
}

const waitsInFailover = "restart=failover trylock= tries=,3,100"

var pausePrices = []pausePrice{
	{"restart=empty", []*measure{finished, lockTime, freeLockTime, failedLocks, failedFreeLocks, failedLockTime}},
	{waitsInFailover, []*measure{finished, lockTime, freeLockTime}},

	// A call cannot know that its caller will leave.
	{waitsInFailover + " ctx=cancellation", []*measure{failedLocks, failedFreeLocks, failedLockTime}},
}

// paysForPause reports whether a price of the pause applies to the measure m in s.
func (m *measure) paysForPause(s scenario) bool {
	return slices.ContainsFunc(pausePrices, func(p pausePrice) bool {
		return s.hasAll(p.knobs) && slices.ContainsFunc(p.measures, func(priced *measure) bool { return priced.name == m.name })
	})
}

// withPauseAsOutage returns s with an outage that is longer by the pause, or nil if no price of the pause applies.
func (s scenario) withPauseAsOutage() scenario {
	chosen, err := s.setup()
	if err != nil || !slices.ContainsFunc(pausePrices, func(p pausePrice) bool { return s.hasAll(p.knobs) }) {
		return nil
	}
	longer := maps.Clone(s)
	longer["outage"] = (chosen.outage + min(chosen.expiry, 30*time.Second) + time.Second).String()
	return longer
}
