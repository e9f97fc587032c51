package line

import "time"

// paddingStep limits how much the padding grows with each try, because a single long round trip may have been a stall.
const paddingStep = 100 * time.Millisecond

// stallStep is the shortest silence that counts as a stall, and the time by which a stall puts off a try.
const stallStep = 100 * time.Millisecond

// keepsDelays reports whether a call that the nodes cannot notify polls only after the user's delays.
func (s *waitRules) keepsDelays() bool { return s.YieldsToPollers && s.CustomDelays }

// pollsFor reports whether a call waits exactly as redsync does: beside clients that only poll, or if the nodes refuse
// notifications to a call that keeps its delays. In a queue, such a call would leave the lock idle during each delay.
func (l *Line) pollsFor(s *waitRules) bool {
	return (s.YieldsToPollers && l.polled(s.Name)) || (s.keepsDelays() && l.subscriptions.refused())
}

// countTry is like [tries.count]. But a try of redsync waits for the end of a stall, so a call of the drop-in does that too
// while another goroutine sends the requests.
func (w *waiter) countTry(now time.Time) bool {
	longest := w.lock.TryLimits(w.lock.LongestWait()).QuorumTimeout
	if w.YieldsToPollers && !w.seating.seated() && w.tries.isDue(now) && w.line.nodes.Stalled(now, stallStep, longest) {
		w.tries.due = now.Add(stallStep)
	}
	return w.tries.count(now)
}

// saved returns the time of the given number of round trips that a try saves. A failed try of redsync takes two, so without
// this time, a call of the drop-in would give up earlier than one of redsync.
func (w *waiter) saved(roundTrips time.Duration) time.Duration {
	if !w.YieldsToPollers {
		return 0
	}
	shortest, each := w.line.nodes.RoundTrips()
	if w.lock.FailsFast() {
		each = shortest
	}
	return roundTrips * min(each, w.lock.TryTimeout())
}
