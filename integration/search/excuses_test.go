package search

import (
	"slices"
	"strings"
)

// An excuse accepts a difference that the migration guide states.
type excuse struct {
	measure *measure

	// knobs must all remain in the shrunk scenario. "a" means any value of the knob a but the plainest, "a=1,2" means one
	// of these values, "a=" means the plainest, and "a|b" means either knob.
	knobs string

	row string // the first cell of a row under "Differences" in docs/from-redsync.md
}

const (
	hardLimit   = "`WithTimeoutFactor` is set"
	longStall   = "a server hangs"
	probes      = "a server is silent for 5 % of the expiry or 400 ms"
	cancelled   = "`Lock` is cancelled"
	fullPool    = "a peak of calls exhausts the client's connections"
	generated   = "a call with `WithGenValueFunc` gives up on a slow server"
	ownKey      = "`Lock` generates the value of a key that was never released"
	failFast    = "`WithGenValueFunc` and `WithFailFast` are both set"
	distant     = "a saturated lock is on a distant or busy server"
	noChannels  = "the Redis user may not use channels"
	skipped     = "one of several servers is slower than the node timeout"
	reacquiring = "`WithSetNXOnExtend` finds no key"
)

// Several excuses use these knobs.
const (
	silent    = " stall|busy=200ms,400ms"
	slow      = silent + "|rtt=20ms,80ms|far|busy=20ms"
	contended = " names=one,four,mostly-unique|load"
)

var excuses = []excuse{
	{failedLocks, "timeout" + slow, hardLimit},
	{failedFreeLocks, "timeout" + slow, hardLimit},
	{failedExtends, "timeout" + slow, hardLimit},
	{failedValids, "timeout" + slow, hardLimit},
	{failedUnlocks, "timeout" + slow, hardLimit},
	{finished, "timeout" + slow, hardLimit},
	{freeLockTime, "timeout" + slow, hardLimit},
	{commands, "timeout" + slow, hardLimit},
	{dials, "timeout" + slow, hardLimit},
	{locksLeft, "timeout" + slow, hardLimit},

	{failedLocks, "stall=12s", longStall},
	{failedLocks, "stall=2s,3.5s tries=1,3|trylock|delay=10ms", longStall},
	{failedFreeLocks, "stall=12s", longStall},
	{failedFreeLocks, "stall=2s,3.5s tries=1,3|trylock|delay=10ms", longStall},
	{failedExtends, "stall=3.5s,12s", longStall},
	{failedValids, "stall=3.5s,12s", longStall},
	{failedUnlocks, "stall=3.5s,12s", longStall},

	{dials, silent + "|down=hangs", probes},
	{dials, "expiry=1s,2s rtt=80ms|far", probes},
	{commands, silent + "|down=hangs", probes},
	{commands, "expiry=1s,2s rtt=80ms|far", probes},

	{failedLockTime, "ctx patience=100ms" + slow, cancelled},
	{dials, "ctx patience=100ms rtt=20ms,80ms|far", cancelled},

	{unlockTime, "load|pool busy=200ms,400ms|rtt=80ms", fullPool},
	{locksLeft, "load|pool ctx" + slow, fullPool},

	{locksLeft, "values" + silent, generated},
	{failedLocks, "values" + silent, generated},
	{failedFreeLocks, "values" + silent, generated},
	{finished, "values" + silent, generated},

	{failedLocks, "values=worker unlock=expiry", ownKey},
	{finished, "values=worker unlock=expiry", ownKey},

	{unlockTime, "values failfast servers", failFast},
	{locksLeft, "values failfast servers", failFast},
	{finished, "values failfast far|down", failFast},

	{finished, "rtt=20ms,80ms|busy" + contended, distant},
	{failedLocks, "rtt=20ms,80ms|busy" + contended, distant},

	{commands, "nochannels delay= backoff=", noChannels},

	{failedExtends, "expiry=1s far stallone|down", skipped},
	{failedUnlocks, "expiry=1s far stallone|down", skipped},

	{extendTime, "setnx keepalive" + slow, reacquiring},
}

// excuseFor returns the first excuse that covers a measure of a shrunk scenario, or nil.
func excuseFor(s scenario, measure string) *excuse {
	for i, e := range excuses {
		if e.measure.name == measure && s.hasAll(e.knobs) {
			return &excuses[i]
		}
	}
	return nil
}

func (s scenario) hasAll(knobs string) bool {
	for alternatives := range strings.FieldsSeq(knobs) {
		if !slices.ContainsFunc(strings.Split(alternatives, "|"), s.has) {
			return false
		}
	}
	return true
}

func (s scenario) has(knob string) bool {
	name, values, specific := strings.Cut(knob, "=")
	if specific {
		return slices.Contains(strings.Split(values, ","), s[name])
	}
	return s[name] != ""
}
