package search

import "time"

// counts contains the sums of one or more runs.
type counts struct {
	runs          int
	length        time.Duration
	secondHolders int
	finished      int // requests whose work has finished before their callers left
	calls         [len(callNames)]calls
	commands      int
	clients       int // one for each process and server
	dials         int
	warmUp        time.Duration // what a handshake and loading a script cost all workers
	locksLeft     int           // keys of locks, shortly after the last call
	keysForGood   int           // keys of locks and their helper keys, minutes later
}

type callKind int

const (
	lockCall     callKind = iota
	freeLockCall          // a lockCall during which no other request has used the name
	extendCall
	validCall
	unlockCall
)

var callNames = [...]string{"Lock", "Lock of a free name", "Extend", "Valid", "Unlock"}

type calls struct{ succeeded, failed timed }

// timed counts calls, and sums their durations.
type timed struct {
	n        int
	measured int // how many of the calls took contains
	took     time.Duration
}

func (c *counts) add(other counts) {
	c.runs += other.runs
	c.length += other.length
	c.secondHolders += other.secondHolders
	c.finished += other.finished
	c.commands += other.commands
	c.clients += other.clients
	c.warmUp += other.warmUp
	c.dials += other.dials
	c.locksLeft += other.locksLeft
	c.keysForGood += other.keysForGood
	for kind := range c.calls {
		c.calls[kind].succeeded.add(other.calls[kind].succeeded)
		c.calls[kind].failed.add(other.calls[kind].failed)
	}
}

func (c *counts) allCalls() int {
	return c.calls[lockCall].total() + c.calls[extendCall].total() + c.calls[validCall].total() + c.calls[unlockCall].total()
}

func (c *calls) record(succeeded bool, t timed) {
	if succeeded {
		c.succeeded.add(t)
	} else {
		c.failed.add(t)
	}
}

func (c *calls) total() int { return c.succeeded.n + c.failed.n }

func (t *timed) add(other timed) {
	t.n += other.n
	t.measured += other.measured
	t.took += other.took
}

// mean returns the mean duration in milliseconds, or NaN without calls.
func (t *timed) mean() float64 { return milliseconds(t.took) / float64(t.measured) }

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func ratio(a, b int) float64 { return float64(a) / float64(b) }
