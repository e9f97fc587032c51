package search

import "time"

// counts contains the sums of one or more runs. The process of a release sends them as JSON.
type counts struct {
	Runs          int
	Length        time.Duration
	SecondHolders int
	Finished      int // requests whose work has finished before their callers left
	Calls         [len(callNames)]calls
	Kept, Lost    int // the locks of keepers; Kept leaves out those that need no renewal
	LongestWait   int // the most turns that other requests had during one Lock
	Commands      int // without the heartbeats that their price covers
	Clients       int // one for each process and server
	Dials         int
	Connections   int           // open ones, minutes after the last call
	WarmUp        time.Duration // what a handshake and loading a script cost all workers
	LocksLeft     int           // keys of locks, shortly after the last call
	KeysForGood   int           // keys of locks and their helper keys, minutes later
	Worked        time.Duration // by all holders
	TwoWorked     time.Duration // by two holders of one lock at once, whatever the library had promised
}

type callKind int

const (
	lockCall     callKind = iota
	freeLockCall          // a lockCall during which no other request has used the name
	extendCall
	validCall
	unlockCall
	closeCall // redsync has none
	getCall   // a command of the program itself
)

var callNames = [...]string{"Lock", "Lock of a free name", "Extend", "Valid", "Unlock", "Close", "the program's GET"}

type calls struct{ Succeeded, Failed timed }

// timed counts calls, and sums their durations.
type timed struct {
	N        int
	Measured int // how many of the calls Took contains
	Took     time.Duration

	All, Longest time.Duration // of all calls, even those in a stall
}

func (c *counts) add(other counts) {
	c.Runs += other.Runs
	c.Length += other.Length
	c.SecondHolders += other.SecondHolders
	c.Finished += other.Finished
	c.Kept += other.Kept
	c.Lost += other.Lost
	c.LongestWait += other.LongestWait
	c.Connections += other.Connections
	c.Commands += other.Commands
	c.Clients += other.Clients
	c.WarmUp += other.WarmUp
	c.Dials += other.Dials
	c.LocksLeft += other.LocksLeft
	c.KeysForGood += other.KeysForGood
	c.Worked += other.Worked
	c.TwoWorked += other.TwoWorked
	for kind := range c.Calls {
		c.Calls[kind].Succeeded.add(other.Calls[kind].Succeeded)
		c.Calls[kind].Failed.add(other.Calls[kind].Failed)
	}
}

func (c *counts) allCalls() int {
	return c.Calls[lockCall].total() + c.Calls[extendCall].total() + c.Calls[validCall].total() + c.Calls[unlockCall].total()
}

func (c *calls) record(succeeded bool, t timed) {
	if succeeded {
		c.Succeeded.add(t)
	} else {
		c.Failed.add(t)
	}
}

func (c *calls) total() int { return c.Succeeded.N + c.Failed.N }

func (t *timed) add(other timed) {
	t.N += other.N
	t.Measured += other.Measured
	t.Took += other.Took
	t.All += other.All
	t.Longest = max(t.Longest, other.Longest)
}

// mean returns the mean duration in milliseconds, or NaN without calls.
func (t *timed) mean() float64 { return milliseconds(t.Took) / float64(t.Measured) }

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func ratio(a, b int) float64 { return float64(a) / float64(b) }
