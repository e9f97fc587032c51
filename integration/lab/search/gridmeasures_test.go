package search

import "slices"

// A class ranks the measures of the grid. Time and cost may pay for a better outcome.
type class int

const (
	outcomeClass class = iota
	timeClass
	costClass
)

var classNames = [...]string{"outcomes", "time", "cost"}

// classes contains the measures of a cell. The grid applies each measure to single runs, so no figure may be NaN.
type classes [len(classNames)][]*measure

var (
	ofRequests = &classes{requestOutcomes, requestTimes, costs}
	ofBursts   = &classes{requestOutcomes, append(slices.Clip(requestTimes), getWait), costs}
	ofHotLocks = &classes{{secondHolders, finishedRequests, lockErrors, unlockErrors}, {lockWait, longestWait}, costs}
	ofLeaders  = &classes{{secondHolders, twoLeaders, resignations}, {leaderless}, costs}

	// No call releases a shard, so the remaining keys are not a cost.
	ofShards = &classes{{secondHolders, lockErrors, extendErrors}, nil, {clientDials, openConnections, allCommands}}

	requestOutcomes = []*measure{secondHolders, locksLost, lockErrors, unlockErrors, getErrors}
	requestTimes    = []*measure{lockWait, unlockWait, slowestFailure}
	costs           = []*measure{clientDials, openConnections, allCommands, locksLeft}
)

// Unlike the search, the grid counts failures instead of their share, and includes the calls that meet a stall.
var (
	locksLost = &measure{
		name:   "lost locks",
		of:     func(c *counts) float64 { return float64(c.Lost) },
		margin: margin{1.2, .5},
	}
	resignations = &measure{
		name:   "leaders that step down",
		of:     func(c *counts) float64 { return float64(c.Lost + c.Calls[extendCall].Failed.N) },
		margin: margin{1, .3},
	}
	finishedRequests = finished.within(margin{1.1, 2})

	lockErrors   = failedCalls("failed Locks", lockCall, .7)
	extendErrors = failedCalls("failed Extends", extendCall, .7)
	getErrors    = failedCalls("failed GETs", getCall, 1.5)
	unlockErrors = &measure{
		name:   "failed Unlocks",
		of:     func(c *counts) float64 { return float64(c.Calls[unlockCall].Failed.N) },
		margin: margin{1.2, .7},
		incomparable: func(p *pair) bool { // the judge has lost every lock before its Unlock, which is worse
			return p.theirs.Lost > 0 && p.theirs.Calls[unlockCall].total() == 0
		},
	}

	lockWait   = waitFor(lockCall, 30)
	unlockWait = waitFor(unlockCall, 100)
	getWait    = waitFor(getCall, 100)

	slowestFailure = &measure{
		name:   "s for the slowest failed Lock",
		of:     func(c *counts) float64 { return c.Calls[lockCall].Failed.Longest.Seconds() },
		margin: margin{1.5, .3},
	}
	leaderless = &measure{
		name:   "s without a leader",
		of:     func(c *counts) float64 { return max(c.Length-c.Worked+c.TwoWorked, 0).Seconds() },
		margin: margin{1.3, 1},
	}

	clientDials     = dials.within(margin{1.5, 2.5})
	openConnections = connections.within(margin{1.5, 2.5})
	allCommands     = &measure{
		name:         "commands",
		of:           func(c *counts) float64 { return float64(c.Commands) },
		margin:       margin{1.5, 30},
		incomparable: acquiresMore,
	}
)

func failedCalls(name string, kind callKind, slack float64) *measure {
	return &measure{
		name:   name,
		of:     func(c *counts) float64 { return float64(c.Calls[kind].Failed.N) },
		margin: margin{1.2, slack},
	}
}

// waitFor returns the measure for the mean duration of successful calls. The slack is in milliseconds.
func waitFor(kind callKind, slack float64) *measure {
	return &measure{
		name: "ms for " + callNames[kind],
		of: func(c *counts) float64 {
			succeeded := c.Calls[kind].Succeeded
			return milliseconds(succeeded.All) / float64(max(succeeded.N, 1))
		},
		margin: margin{1.5, slack},
		incomparable: func(p *pair) bool { // a slow success is better
			return p.ours.Calls[kind].Failed.N < p.theirs.Calls[kind].Failed.N
		},
	}
}
