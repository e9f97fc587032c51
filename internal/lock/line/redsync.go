package line

import (
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// A compat makes those decisions of a waiting call that exist only for the sake of redsync. It has no state of its own. Most
// decisions concern only the drop-in, whose calls have waitRules.YieldsToPollers.
//
//	file               purpose
//	redsync.go         a call keeps the user's retry delays, and its tries last as long as those of redsync
//	redsync_gaps.go    clients of redsync receive their share of a busy lock
//	redsync_silent.go  a call copes with releases that notify no client, as redsync does
type compat struct {
	line  *Line
	lock  *lease.Lock
	rules *waitRules
}

// avoidsQueues reports whether a call waits exactly as redsync does: beside clients that only poll, or if the nodes refuse
// notifications to a call with the user's delays. In a queue, such a call would leave the lock idle during each delay.
func (c compat) avoidsQueues() bool {
	return (c.rules.YieldsToPollers && c.besidePoller()) || (c.rules.CustomDelays && c.line.subscriptions.refused())
}

// stallStep is the shortest silence that counts as a stall, and the time by which a stall puts off a try.
const stallStep = 100 * time.Millisecond

// waitsOutStall reports whether a goroutine without a seat puts off a try that is due. A try of redsync waits for the end of a
// stall, so a call of the drop-in does that too while another goroutine sends the requests.
func (c compat) waitsOutStall(now time.Time) bool {
	longest := c.lock.TryLimits(c.lock.LongestWait()).QuorumTimeout
	return c.rules.YieldsToPollers && c.line.nodes.Stalled(now, stallStep, longest)
}

// paddingStep limits how much the padding grows with each try, because a single long round trip may have been a stall.
const paddingStep = 100 * time.Millisecond

// padding returns how much longer than its retry delay a request is put off, given the padding of the previous request.
func (c compat) padding(previous time.Duration) time.Duration {
	return min(c.saved(1), previous+paddingStep)
}

// saved returns the time of the given number of round trips that a try saves. A failed try of redsync takes two, so without
// this time, a call of the drop-in would give up earlier than one of redsync.
func (c compat) saved(roundTrips time.Duration) time.Duration {
	if !c.rules.YieldsToPollers {
		return 0
	}
	shortest, each := c.line.nodes.RoundTrips()
	if c.lock.FailsFast() {
		each = shortest
	}
	return roundTrips * min(each, c.lock.TryTimeout())
}
