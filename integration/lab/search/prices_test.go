package search

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// prices lists the losses that integration/lab/limits.md states, by the release against which they were measured. A loss needs a
// measurement against both judges, and may affect an ordinary program only if redsync has the same loss.
//
// Only the last release has prices, so delete them when you replace the release in .ci/releases.
var prices = map[string][]allowance{
	"0.10.0": {
		// Measured: 7.4 s instead of 4.5 s, with a leader that is cut off.
		{twoLeaders, "api= restart=failover drop=leader", margin{1.9, .1}, "does not outwait a holder that is over 2 s late"},

		// Measured: 1.2 s instead of 0.26 s, if that leader extends its lock only shortly before the expiry.
		{twoLeaders, "api= restart=failover drop=leader every=0.8", margin{1, 1.2}, "does not outwait a holder that is over 2 s late"},

		// Measured: 2 instead of 1 with a distant server, 3.4 instead of 1.9 in a stall, and 4.8 instead of 2 if a busy server fails over.
		{dials, slowHeartbeat, margin{1.8, 1.6}, ownConnection},
		{connections, slowHeartbeat, margin{1, 1.5}, ownConnection},
	},
}

const (
	slowHeartbeat = "hold=300ms,0.6x,2.5x,1h|unlock=expiry servers= stall|busy|rtt=20ms,80ms"
	ownConnection = "The heartbeat can need a connection of its own"
)

// A pausePrice accepts what a pause costs in some measures, against a judge that lacks the pause. That depends on the length of the
// run, so no fixed ceiling is narrow. The ceiling is the judge's own figure if its outage lasts as long as the outage and the pause
// together.
type pausePrice struct {
	knobs    string // see [allowance]
	measures []*measure
	judges   []string // that lack the pause
}

const (
	waitsInFailover = "restart=failover trylock= tries=,3,100"
	waitsAfterStart = "restart=with-data servers= trylock= tries=,3,100"

	shortPause = 2 * time.Second
)

var (
	lackEachPause  = []string{"redsync"}
	lackShortPause = []string{"redsync", "0.10.0"}
)

var pausePrices = []pausePrice{
	{"restart=empty", []*measure{finished, lockTime, freeLockTime, failedLocks, failedFreeLocks, failedLockTime}, lackEachPause},
	{waitsInFailover, []*measure{finished, lockTime, freeLockTime}, lackEachPause},
	{waitsAfterStart, []*measure{finished, lockTime, freeLockTime}, lackShortPause},

	// A call cannot know that its caller will leave.
	{waitsInFailover + " ctx=cancellation", []*measure{failedLocks, failedFreeLocks, failedLockTime}, lackEachPause},
	{waitsAfterStart + " ctx=cancellation", []*measure{failedLocks, failedFreeLocks, failedLockTime}, lackShortPause},
}

// paysForPause reports whether a price of the pause applies to the measure m in s.
func (m *measure) paysForPause(s scenario) bool {
	return slices.ContainsFunc(pausePrices, func(p pausePrice) bool {
		return s.hasAll(p.knobs) && slices.ContainsFunc(p.measures, func(priced *measure) bool { return priced.name == m.name })
	})
}

// withPauseAsOutage returns s with an outage that is longer by the pause, or nil if no price of the pause applies against the judge.
func (s scenario) withPauseAsOutage(judge string) scenario {
	chosen, err := s.setup()
	applies := func(p pausePrice) bool { return s.hasAll(p.knobs) && slices.Contains(p.judges, judge) }
	if err != nil || !slices.ContainsFunc(pausePrices, applies) {
		return nil
	}
	longer := maps.Clone(s)
	longer["outage"] = (chosen.outage + chosen.pauses()).String()
	return longer
}

// pauses returns for how long calls can pause after the replacement of the server.
func (s *setup) pauses() time.Duration {
	long := min(s.expiry, 30*time.Second) + time.Second
	switch {
	case s.restart == withData:
		return min(shortPause, s.expiry)
	case s.restart == failover && s.api != "Do" && s.triesTake() < 2*long:
		return min(long, shortPause)
	}
	return long
}

// triesTake returns how long the tries of the drop-in's Lock take in redsync.
func (s *setup) triesTake() time.Duration {
	delay := cmp.Or(s.delay, 150*time.Millisecond)
	if s.backoff {
		delay = 150 * time.Millisecond
	}
	return time.Duration(cmp.Or(s.tries, 32)-1) * delay
}
