package search

import "slices"

// These are parts of lines of the changelog.
const (
	longerPatience = "a call to a hung server blocks for longer"
	softFactor     = "calls wait for a slow server as they do by default"
	newLocksYield  = "New calls then take longer, and more of them fail"
	laterProbes    = "a dead connection costs a call about a second"
	slowMinority   = "A server that stays slow delays contended locks"
	blockedValue   = "a dead connection blocks its name and value until the client gives up"
	lateReleases   = "`Close` waits for the releases on a failing server"
	abandonedTries = "abandoned tries cost commands and connections"
)

// Several prices use these knobs.
const (
	hung = "api= stall=2s,3.5s,12s|restart=failover"
	peak = "burst|load burst|rtt=80ms|busy=200ms,400ms|pool" // the calls exhaust the connections
)

// prices lists the losses against the last release that the changelog states. A loss needs a measurement against both
// judges, and may affect an ordinary program only if redsync has the same loss.
//
// Empty the list when you add a release to .ci/releases.
var prices = slices.Concat(
	upTo(margin{factor: 4}, longerPatience, hung, failedLockTime, commands, dials, connections),
	upTo(margin{factor: 8}, longerPatience, "api= stall=12s client=redigo load", connections),
	upTo(margin{1, 200}, softFactor, "timeout close", closeTime),
	upTo(margin{1, 5000}, softFactor, "timeout down=hangs close", closeTime, failedCloses),
	upTo(margin{1.3, 20}, newLocksYield, peak, failedLocks, failedFreeLocks),
	upTo(margin{factor: 1.7}, newLocksYield, peak, finished),
	upTo(margin{factor: 2}, newLocksYield, peak, lockTime, freeLockTime),
	upTo(margin{factor: 3}, laterProbes, "restart=failover", lockTime, freeLockTime),
	upTo(margin{factor: 8}, laterProbes, "restart=failover expiry=1s,2s", lockTime, freeLockTime),
	upTo(margin{factor: 1.4}, laterProbes, "restart=failover", finished),
	upTo(margin{factor: 1.5}, slowMinority, shared+" far expiry=1s", finished),
	upTo(margin{factor: 3}, blockedValue, "values restart=failover", finished),
	upTo(margin{1, 5000}, lateReleases, "values close down=hangs", closeTime, failedCloses),
	upTo(margin{1, 500}, lateReleases, "values close down=dies|busy", closeTime),
	upTo(margin{1, 18}, abandonedTries, "values ctx|ctxtimeouts|servers "+slow, connections),
	upTo(margin{factor: 2.3}, abandonedTries, "values ctx "+slow, commands),
	upTo(margin{factor: 2.3}, abandonedTries, "values ctx|ctxtimeouts "+slow, dials),
)

// upTo returns one allowance for each of the measures.
func upTo(ceiling margin, statement, knobs string, measures ...*measure) (all []allowance) {
	for _, m := range measures {
		all = append(all, allowance{m, knobs, ceiling, statement})
	}
	return all
}
