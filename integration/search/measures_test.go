package search

// A pair contains the counts of both libraries for the same requests.
type pair struct{ theirs, ours counts }

func (p *pair) add(other pair) {
	p.theirs.add(other.theirs)
	p.ours.add(other.ours)
}

// extraTime returns how many more milliseconds the drop-in's successful calls have taken in all.
func (p *pair) extraTime(kind callKind) float64 {
	theirs, ours := p.theirs.calls[kind].succeeded, p.ours.calls[kind].succeeded
	return (ours.mean() - theirs.mean()) * float64(ours.measured)
}

// A measure is a figure that a user can count. The drop-in is worse if the higher figure exceeds the lower one times
// factor, plus slack. A figure without calls is NaN, which is never worse.
type measure struct {
	name          string
	of            func(*counts) float64
	moreIsBetter  bool
	factor, slack float64

	// incomparable, unless nil, reports that a worse figure follows from a better result elsewhere.
	incomparable func(*pair) bool
}

func (m *measure) worse(p pair) bool {
	return m.exceedsMargin(p) && (m.incomparable == nil || !m.incomparable(&p))
}

func (m *measure) exceedsMargin(p pair) bool {
	low, high := m.of(&p.theirs), m.of(&p.ours)
	if m.moreIsBetter {
		low, high = high, low
	}
	return high > low*m.factor+m.slack
}

var measures = []*measure{
	secondHolders, finished, failedLocks, failedFreeLocks, failedExtends, failedValids, failedUnlocks,
	freeLockTime, extendTime, unlockTime, failedLockTime, commands, dials, locksLeft, keysForGood,
}

var (
	secondHolders = &measure{
		name:   "second holders",
		of:     func(c *counts) float64 { return ratio(c.secondHolders, c.runs) },
		factor: 1.5,
	}
	finished = &measure{
		name:         "requests finished in time",
		of:           func(c *counts) float64 { return ratio(c.finished, c.runs) },
		moreIsBetter: true,
		factor:       1.18,
		slack:        1,
	}

	failedLocks     = failures(lockCall, 3)
	failedFreeLocks = failures(freeLockCall, 2)
	failedExtends   = failures(extendCall, 1)
	failedValids    = failures(validCall, 2)
	failedUnlocks   = failures(unlockCall, 2)

	freeLockTime = duration(freeLockCall)
	extendTime   = duration(extendCall)
	unlockTime   = duration(unlockCall)

	failedLockTime = &measure{
		name:   "ms for a failed Lock",
		of:     func(c *counts) float64 { return c.calls[lockCall].failed.mean() },
		factor: 1.5,
		slack:  50,
		incomparable: func(p *pair) bool { // patience has saved most of the calls
			return 2*p.ours.calls[lockCall].failed.n < p.theirs.calls[lockCall].failed.n
		},
	}
	commands = &measure{
		name:   "commands for a call",
		of:     func(c *counts) float64 { return ratio(c.commands, c.allCalls()) },
		factor: 2,
		slack:  .5,
		incomparable: func(p *pair) bool { // the total is similar, apart from setting up each client
			return p.ours.commands < 2*p.theirs.commands+15*p.ours.clients
		},
	}
	dials = &measure{
		name:         "dials of a client",
		of:           func(c *counts) float64 { return ratio(c.dials, c.clients) },
		factor:       2,
		slack:        3, // a subscription, a registration and a probe
		incomparable: acquiresMore,
	}
	locksLeft = &measure{
		name:         "keys left after the last call",
		of:           func(c *counts) float64 { return ratio(c.locksLeft, c.runs) },
		factor:       1.5,
		slack:        .5,
		incomparable: acquiresMore,
	}
	keysForGood = &measure{
		name:   "keys left for good",
		of:     func(c *counts) float64 { return ratio(c.keysForGood, c.runs) },
		factor: 1,
	}
)

// failures returns the measure for the share of failed calls. The slack is in percent.
func failures(kind callKind, slack float64) *measure {
	return &measure{
		name:   "% failures of " + callNames[kind],
		of:     func(c *counts) float64 { return 100 * ratio(c.calls[kind].failed.n, c.calls[kind].total()) },
		factor: 1.3,
		slack:  slack,
		incomparable: func(p *pair) bool {
			return p.ours.calls[kind].failed.n <= p.theirs.calls[kind].failed.n || succeedsMore(p, kind)
		},
	}
}

// duration returns the measure for the mean duration of successful calls.
func duration(kind callKind) *measure {
	return &measure{
		name:   "ms for " + callNames[kind],
		of:     func(c *counts) float64 { return c.calls[kind].succeeded.mean() },
		factor: 1.5,
		slack:  1,
		incomparable: func(p *pair) bool {
			failsLess := p.ours.calls[kind].failed.n < p.theirs.calls[kind].failed.n // a slow success is better
			extra := p.extraTime(kind)
			if gain := -p.extraTime(lockCall); kind == unlockCall && gain > 0 { // either call can wait for a slow server
				extra -= gain
			}
			return failsLess || acquiresMore(p) || extra < milliseconds(p.ours.warmUp)
		},
	}
}

func acquiresMore(p *pair) bool { return succeedsMore(p, lockCall) }

func succeedsMore(p *pair, kind callKind) bool {
	return ratio(p.ours.calls[kind].succeeded.n, p.theirs.calls[kind].succeeded.n) > 1.05
}
