package search

import "slices"

// A pair contains the counts of both libraries for the same requests.
type pair struct {
	theirs, ours counts
	longerOutage counts // of the judge, for a [pausePrice]; without runs if none applies
}

func (p *pair) add(other pair) {
	p.theirs.add(other.theirs)
	p.ours.add(other.ours)
	p.longerOutage.add(other.longerOutage)
}

// extraTime returns how many more milliseconds the working tree's successful calls have taken in all.
func (p *pair) extraTime(kind callKind) float64 {
	theirs, ours := p.theirs.Calls[kind].Succeeded, p.ours.Calls[kind].Succeeded
	return (ours.mean() - theirs.mean()) * float64(ours.Measured)
}

// A measure is a figure that a user can count. A figure without calls is NaN, which is never worse.
type measure struct {
	name         string
	of           func(*counts) float64
	moreIsBetter bool
	margin       margin

	// incomparable, unless nil, reports that a worse figure follows from a better result elsewhere.
	incomparable func(*pair) bool

	needs  string // if not empty, the knobs without which the figure says nothing about the library
	unless string // if not empty, the knobs with which two figures above 0 cannot be compared
}

// A margin is exceeded if the higher figure is above the lower one times factor, plus slack.
type margin struct{ factor, slack float64 }

// within returns a copy of m with another margin.
func (m measure) within(other margin) *measure {
	m.margin = other
	return &m
}

func (m *measure) worse(s scenario, p pair) bool {
	if !s.hasAll(m.needs) {
		return false
	}
	if p.longerOutage.Runs > 0 && m.paysForPause(s) && !m.worse(s, pair{theirs: p.longerOutage, ours: p.ours}) {
		return false
	}
	if m.unless != "" && s.hasAll(m.unless) && m.of(&p.theirs) > 0 {
		return false
	}
	return m.exceedsMargin(p) && m.isComparable(p)
}

func (m *measure) isComparable(p pair) bool { return m.incomparable == nil || !m.incomparable(&p) }

// loss returns by how much our figure is worse.
func (m *measure) loss(theirs, ours float64) float64 {
	if m.moreIsBetter {
		return theirs - ours
	}
	return ours - theirs
}

func (m *measure) exceedsMargin(p pair) bool { return m.exceeds(m.of(&p.theirs), m.of(&p.ours)) }

func (m *measure) exceeds(theirs, ours float64) bool {
	low, high := theirs, ours
	if m.moreIsBetter {
		low, high = high, low
	}
	return high > low*m.margin.factor+m.margin.slack
}

// Redlatch pays for its queues with commands and connections. An earlier release pays too, so its margins are narrower.
// Redsync has no Close and no wait queue, so only a release judges Close and the time of a contended Lock.
var (
	measures = slices.Concat(outcomes, []*measure{commands, dials, connections})

	releaseMeasures = slices.Concat(outcomes, []*measure{
		lockTime, closeTime, failedCloses,
		commandsWithin(margin{factor: 1.3}, 2), dials.within(margin{1.3, .5}), connections.within(margin{1.3, .5}),
	})

	outcomes = []*measure{
		secondHolders, twoLeaders, lostLocks, finished,
		failedLocks, failedFreeLocks, failedExtends, failedValids, failedUnlocks, failedGets,
		freeLockTime, extendTime, unlockTime, failedLockTime, longestWait, locksLeft, keysForGood,
	}
)

var (
	secondHolders = &measure{
		name:   "second holders",
		of:     func(c *counts) float64 { return ratio(c.SecondHolders, c.Runs) },
		margin: margin{factor: 1.5},
	}
	twoLeaders = &measure{
		name:   "s with two leaders",
		of:     func(c *counts) float64 { return c.TwoWorked.Seconds() / float64(c.Runs) },
		margin: margin{1.2, .1},
		needs:  "hold=1h keepalive=inline|api", // other programs ignore a loss
	}
	lostLocks = &measure{
		name:   "% lost locks",
		of:     func(c *counts) float64 { return 100 * ratio(c.Lost, c.Lost+c.Kept) },
		margin: margin{1.3, 1},
		incomparable: func(p *pair) bool {
			keepsMore := ratio(p.ours.Kept, p.theirs.Kept) > 1.05
			return p.ours.Lost <= p.theirs.Lost || keepsMore
		},
	}
	finished = &measure{
		name:         "requests finished in time",
		of:           func(c *counts) float64 { return ratio(c.Finished, c.Runs) },
		moreIsBetter: true,
		margin:       margin{1.18, 1},
	}

	failedLocks     = lockFailures(lockCall, 3)
	failedFreeLocks = lockFailures(freeLockCall, 2)
	failedExtends   = failures(extendCall, 1)
	failedValids    = failures(validCall, 2)
	failedUnlocks   = failures(unlockCall, 2)
	failedGets      = failures(getCall, 2)
	failedCloses    = failures(closeCall, 2)

	lockTime     = duration(lockCall)
	freeLockTime = duration(freeLockCall)
	extendTime   = duration(extendCall)
	unlockTime   = duration(unlockCall)

	failedLockTime = &measure{
		name:   "ms for a failed Lock",
		of:     func(c *counts) float64 { return c.Calls[lockCall].Failed.mean() },
		margin: margin{1.5, 50},
		incomparable: func(p *pair) bool { // patience has saved most of the calls
			return 2*p.ours.Calls[lockCall].Failed.N < p.theirs.Calls[lockCall].Failed.N
		},
	}
	closeTime = &measure{
		name: "ms for Close",
		of: func(c *counts) float64 {
			all := c.Calls[closeCall].Succeeded
			all.add(c.Calls[closeCall].Failed)
			return all.mean()
		},
		margin: margin{1.5, 50},
	}
	longestWait = &measure{
		name:         "turns that pass during the longest wait",
		of:           func(c *counts) float64 { return ratio(c.LongestWait, c.Runs) },
		margin:       margin{1.5, 2},
		incomparable: acquiresMore,
	}
	commands = commandsWithin(margin{2, .5}, 15)
	dials    = &measure{
		name:         "dials of a client",
		of:           func(c *counts) float64 { return ratio(c.Dials, c.Clients) },
		margin:       margin{2, 3}, // a subscription, a registration and a probe
		incomparable: acquiresMore,
	}
	connections = &measure{
		name:         "connections of a client that stay open",
		of:           func(c *counts) float64 { return max(ratio(c.Connections, c.Clients), 1) }, // each client needs one
		margin:       margin{1.5, 1},                                                             // a registration
		incomparable: acquiresMore,
	}
	locksLeft = &measure{
		name:         "keys left after the last call",
		of:           func(c *counts) float64 { return ratio(c.LocksLeft, c.Runs) },
		margin:       margin{1.5, .5},
		incomparable: acquiresMore,
	}
	keysForGood = &measure{
		name:   "keys left for good",
		of:     func(c *counts) float64 { return ratio(c.KeysForGood, c.Runs) },
		margin: margin{factor: 1},
	}
)

// commandsWithin returns the measure for commands. Each client may send the given number of further commands once.
func commandsWithin(m margin, setUp int) *measure {
	return &measure{
		name:   "commands for a call",
		of:     func(c *counts) float64 { return ratio(c.Commands, c.allCalls()) },
		margin: m,
		incomparable: func(p *pair) bool {
			similarTotal := ratio(p.ours.Commands-setUp*p.ours.Clients, p.theirs.Commands) < m.factor
			neverConnected := p.theirs.Commands == 0
			return similarTotal || neverConnected
		},
	}
}

// lockFailures is like failures. A worker that fails fast makes more calls during an outage, so two shares can be
// compared there only if requests arrive independently.
func lockFailures(kind callKind, slack float64) *measure {
	m := failures(kind, slack)
	m.unless = "restart|drop load="
	return m
}

// failures returns the measure for the share of failed calls. The slack is in percent.
func failures(kind callKind, slack float64) *measure {
	return &measure{
		name:   "% failures of " + callNames[kind],
		of:     func(c *counts) float64 { return 100 * ratio(c.Calls[kind].Failed.N, c.Calls[kind].total()) },
		margin: margin{1.3, slack},
		incomparable: func(p *pair) bool {
			return p.ours.Calls[kind].Failed.N <= p.theirs.Calls[kind].Failed.N || succeedsMore(p, kind)
		},
	}
}

// duration returns the measure for the mean duration of successful calls.
func duration(kind callKind) *measure {
	return &measure{
		name:   "ms for " + callNames[kind],
		of:     func(c *counts) float64 { return c.Calls[kind].Succeeded.mean() },
		margin: margin{1.5, 1},
		incomparable: func(p *pair) bool {
			failsLess := p.ours.Calls[kind].Failed.N < p.theirs.Calls[kind].Failed.N // a slow success is better
			extra := p.extraTime(kind)
			if gain := -p.extraTime(lockCall); kind == unlockCall && gain > 0 { // either call can wait for a slow server
				extra -= gain
			}
			return failsLess || acquiresMore(p) || extra < milliseconds(p.ours.WarmUp)
		},
	}
}

func acquiresMore(p *pair) bool { return succeedsMore(p, lockCall) }

func succeedsMore(p *pair, kind callKind) bool {
	return ratio(p.ours.Calls[kind].Succeeded.N, p.theirs.Calls[kind].Succeeded.N) > 1.05
}
