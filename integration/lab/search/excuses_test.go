package search

import (
	"math"
	"slices"
)

// These are parts of the entries in integration/lab/limits.md.
const (
	distant     = "**An overloaded lock has several servers or long turns.** A handoff then takes up to two round trips"
	longWork    = "The work takes half of a request's time limit or more"
	handshake   = "its context ends before a new connection is ready"
	cancelled   = "A cancelled `Lock` waits briefly to release its key"
	longStall   = "redsync waits as long as its client does"
	probes      = "The probes open more connections than redsync does, and their handshakes add commands"
	lateAnswer  = "`Lock` tries again rather than accept less than a third of the validity"
	slowGrant   = "redsync rejects slow grants sooner"
	requeuing   = "A short wait costs the server twice the commands"
	unevenTries = "`Lock` can then take several times as long to fail as with redsync, or fail sooner and thus more often"
	noChannels  = "Calls then poll more often than with redsync"
	inStep      = "calls with a fixed delay poll in step"
	reacquiring = "`Extend` needs up to three commands"
	ownKey      = "`Lock` waits for such a key to expire"
	overtaking  = "release can overtake the acquire"
	earlyResult = "A failed `Lock` still waits briefly for that server"
	firstValid  = "The first call on a server loads a script"
)

// These knobs express the conditions of those sentences.
const (
	shared    = "names=one,four,mostly-unique|load|unlock=expiry names" // calls can find their lock taken
	contended = "names=one,four workers|processes|load"                 // all calls compete for a few locks
	byTries   = "trylock= tries=,3,100 ctx="                            // calls wait, and only their tries limit the wait

	silent = "stall|busy=200ms,400ms"
	slow   = "stall|busy|rtt=20ms,80ms|far"

	outlasting = "stall=3.5s,12s stall=12s|expiry=1s,2s expiry=,1s,2s" // the stall outlasts the expiry and 3 s

	// The work takes half of the time limit or more. Each line after the first excludes the limits that are too long for some work.
	halfOfLimit = "ctx patience=,100ms,5s expiry=,1s,2s,30s hold=50ms,300ms,0.6x,2.5x" +
		" hold=0.6x,2.5x|patience=100ms" +
		" hold=2.5x|patience=,100ms|expiry=,30s"
)

// An excuse accepts a loss of the drop-in against redsync that integration/lab/limits.md states.
type excuse struct {
	allowance
	sample sample // justifies the ceiling; zero for a cost
}

// A sample is a measured loss. `make search JUDGES=redsync SCENARIO=...` repeats the measurement.
type sample struct {
	theirs, ours float64
	scenario     string
}

// Several samples come from these scenarios.
const (
	fewTriesInStall = "expiry=1s tries=3 stall=12s pause=1s workers=8 processes=4"
	lateExtensions  = "expiry=1s busy=200ms ctxtimeouts=yes valid=yes keepalive=inline every=0.8 hold=2.5x workers=8"
	briefCallers    = "rtt=80ms ctx=deadline patience=100ms"
	briefDials      = "rtt=80ms ctxtimeouts=yes servers=3 ctx=cancellation patience=100ms workers=8 processes=4"
	neverUnlocking  = "expiry=30s values=worker unlock=expiry names=per-worker"
	slowQueue       = "expiry=1s delay=10ms rtt=80ms busy=400ms nochannels=yes servers=3 load=0.5 hold=300ms names=one workers=3"
	expiringKeys    = "expiry=1s setnx=yes hold=2.5x workers=8"
)

var excuses = slices.Concat(
	each(longStall, outlasting+" stall=12s|tries=1,3|trylock|delay=10ms|ctx",
		upTo(failedLocks, margin{1.3, 45}, sample{0, 36, fewTriesInStall}),
		upTo(failedFreeLocks, margin{1.3, 45}, sample{0, 36, fewTriesInStall})),

	each(probes, "stall=2s,3.5s,12s|down=hangs", cost(dials), cost(commands)),
	each(probes, "keepalive "+silent, cost(dials), cost(commands)),

	each(lateAnswer, "expiry=1s busy=400ms",
		upTo(failedLocks, margin{1.3, 15}, sample{0, 11, "expiry=1s rtt=20ms busy=400ms hold=0.6x names=one workers=3 processes=4"}),
		upTo(finished, margin{1.6, 1}, sample{30, 21, "expiry=1s rtt=80ms busy=400ms workers=3"})),

	each(slowGrant, "ctxtimeouts expiry=1s,2s busy=200ms,400ms",
		upTo(failedExtends, margin{1.3, 30}, sample{22, 50, lateExtensions}),
		upTo(failedValids, margin{1.3, 22}, sample{47, 75, lateExtensions}),
		upTo(failedUnlocks, margin{1.3, 18}, sample{55, 81, lateExtensions})),

	each(earlyResult, shared+" failfast far trylock|tries=1",
		upTo(failedLockTime, margin{1.5, 140},
			sample{.4, 90, "failfast=yes far=80ms servers=3 trylock=yes load=0.5 names=per-worker workers=8 processes=4"})),

	each(cancelled, "ctx patience=100ms "+slow,
		upTo(failedLockTime, margin{1.5, 170}, sample{169, 304, briefCallers + " names=one workers=3"})),

	each(handshake, "ctx patience=100ms rtt=80ms|far", cost(commands), cost(dials),
		upTo(failedLocks, margin{1.3, 15}, sample{27, 40, briefDials}),
		upTo(failedFreeLocks, margin{1.3, 15}, sample{27, 40, briefDials}),
		upTo(finished, margin{2, 1}, sample{55, 33, briefCallers + " names=one processes=4"}),
		upTo(locksLeft, margin{1.5, 75}, sample{0, 57, briefCallers + " busy=400ms pause=5ms workers=3 processes=4"})),
	each(handshake, "ctx patience=100ms rtt=20ms busy=20ms", cost(dials),
		upTo(failedFreeLocks, margin{1.3, 6}, sample{4.4, 8.4, "rtt=20ms busy=20ms ctx=deadline patience=100ms names=per-worker processes=4"})),

	each(ownKey, "values=worker unlock=expiry",
		upTo(failedLocks, margin{1.3, 85}, sample{0, 75, neverUnlocking}),
		upTo(finished, margin{65, 1}, sample{50, 1, neverUnlocking})),

	each(distant, contended+" servers|hold=300ms hold=,50ms,300ms rtt=20ms,80ms|busy",
		upTo(finished, margin{2, 1}, sample{18.7, 9.8, slowQueue})),

	each(longWork, contended+" "+halfOfLimit,
		upTo(finished, margin{1.6, 1}, sample{6, 3.8, "ctx=deadline patience=5s hold=0.6x names=four workers=3 processes=4"})),

	each(unevenTries, shared+" "+byTries+" busy=200ms,400ms|rtt=80ms",
		upTo(failedLockTime, margin{6, 50}, sample{3510, 16738, slowQueue + " ctxtimeouts=yes"})),
	each(unevenTries, shared+" "+byTries+" busy=200ms,400ms",
		upTo(failedLocks, margin{1.3, 80}, sample{0, 70, "busy=400ms unlock=expiry names=one workers=8 processes=4"})),
	each(unevenTries, shared+" "+byTries+" down",
		upTo(failedLocks, margin{1.3, 30}, sample{21, 46, "down=dies servers=3 hold=0.6x names=one workers=3"})),

	each(requeuing, shared+" ctx patience=100ms hold=0.6x,2.5x,1h|unlock=expiry", cost(commands)),

	each(inStep, shared+" ctxtimeouts stall delay=500ms,2s nochannels|values",
		upTo(finished, margin{2.2, 1},
			sample{100, 57, "expiry=1s delay=2s stall=2s nochannels=yes ctxtimeouts=yes pause=1s names=one workers=3 processes=4"})),

	each(noChannels, "nochannels delay= backoff=", cost(commands)),

	each(reacquiring, "setnx keepalive "+slow,
		upTo(extendTime, margin{4.5, 1}, sample{200, 684, expiringKeys + " rtt=80ms busy=200ms keepalive=inline every=0.8"})),
	each(reacquiring, "setnx keepalive=unjoined "+slow,
		upTo(failedExtends, margin{1.3, 9}, sample{0, 5.4, expiringKeys + " busy=400ms keepalive=unjoined every=0.8"}),
		upTo(failedUnlocks, margin{1.3, 7}, sample{2, 6.3, expiringKeys + " rtt=20ms stall=2s keepalive=unjoined"})),

	// One round trip decides which call of a periodic program meets the periodic slow commands.
	each(firstValid, "valid ctx stops rtt=80ms busy=200ms,400ms",
		upTo(freeLockTime, margin{2.5, 1},
			sample{165, 309, "rtt=80ms busy=200ms ctx=deadline stops=yes valid=yes pause=5ms hold=2.5x workers=3 processes=4"})),

	each(overtaking, "unlock=WithValue servers "+slow,
		upTo(locksLeft, margin{1.5, 90}, sample{0, 71, "far=80ms servers=3 unlock=WithValue load=2"})),
)

// A loss that needs one of these knobs occurs in another kind of program, so its excuse must name the knob.
var distinctKnobs = []string{"api", "client", "restart", "drop", "gets", "holders", "burst", "cancels", "close"}

// each gives the same statement and knobs to several excuses.
func each(statement, knobs string, all ...excuse) []excuse {
	for i := range all {
		all[i].statement = statement
		all[i].knobs = knobs
	}
	return all
}

// upTo returns the excuse for an outcome.
func upTo(m *measure, ceiling margin, measured sample) excuse {
	return excuse{allowance{measure: m, ceiling: ceiling}, measured}
}

// cost returns an excuse without a ceiling. The comparison with the last release keeps a cost from growing.
func cost(m *measure) excuse { return upTo(m, margin{slack: math.Inf(1)}, sample{}) }
