package line

import (
	"math"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// This file decides when a goroutine that waits for a permit asks the nodes, and at which permits they look.

const (
	// window is how many permits the nodes look at for an ordinary request. A look at all permits is called a scan.
	window = 8

	// front is the last place in the queue from which a client tries a permit that only a minority sees free.
	front = 2

	// Clients that poll, and are not first in the queue, pause for up to slowPoll. They still see each offer in time.
	slowPoll = 200 * time.Millisecond

	// Without a wait queue, the pause between two passes grows to passEach for each permit, but at most to maxPassDelay.
	// On average, a client of redsync also sends one request in passEach.
	passEach     = 150 * time.Millisecond
	maxPassDelay = 5 * time.Second

	// maxScanDelay limits the time between two scans of a client that is far back in the queue.
	maxScanDelay = 10 * time.Second
)

// nextRequest returns when the goroutine must ask the nodes again. The argument is the end of its latest try or request.
func (w *permitWaiter) nextRequest(idle time.Time) time.Time {
	next := w.until
	earlier := func(at time.Time) {
		if !at.IsZero() && at.Before(next) {
			next = at
		}
	}
	earlier(w.view.soon)
	waited := max(0, idle.Sub(w.leads))
	switch {
	case w.blind() && w.isFirst(): // a pass over all permits must not keep the nodes busy
		earlier(idle.Add(min(max(waited/4, 4*idle.Sub(w.view.at), 2*minPoll), time.Duration(w.Permits)*passEach, maxPassDelay)))
	case w.blind():
	case len(w.tried) > 0: // the client has left the queue for the offer
		earlier(idle.Add(min(minPoll<<min(w.failures, 8)-minPoll, tryEvery)))
	case !w.isFirst():
	case w.asked.Unreachable():
		earlier(w.view.at.Add(w.lock.RetryDelay(1)))
	case !w.view.notified:
		earlier(w.view.at.Add(w.pollDelay(waited)))
	default:
		earlier(w.view.at.Add(watchEvery))
		earlier(w.nextScan())
	}
	return next
}

// pollDelay returns the pause of a polling goroutine that has been the first of its Locker for the given time. The pause
// grows with the square of the number of turns that the permits need to reach the client.
func (w *permitWaiter) pollDelay(waited time.Duration) time.Duration {
	delay := max(waited/pollShare, 2*minPoll)
	if w.view.place <= 1 {
		return min(delay, maxPoll)
	}
	turns := time.Duration(min(1+(w.view.place-1)/w.Permits, 100))
	return min(min(delay, slowPoll)*turns*turns, max(slowPoll-w.asked.Elapsed, maxPoll))
}

// nextScan returns when the first goroutine of a Locker must look at all permits. Clients further ahead look earlier.
func (w *permitWaiter) nextScan() time.Time {
	place := time.Duration(min(max(w.view.place, 1), math.MaxInt16))
	next := w.scanned.Add(min(place*tryEvery, maxScanDelay))
	if expiry := w.view.free.Add((place - 1) * expiryEach); !w.view.free.IsZero() && expiry.Before(next) {
		return expiry
	}
	return next
}

// request returns the next request to the wait queues, and records a scan or a failed try.
func (w *permitWaiter) request(last bool) pool.PermitRequest {
	p := pool.PermitRequest{
		Permits: w.Permits, Count: min(window, w.Permits), Decline: len(w.tried) > 0, Collect: w.isFirst() && !w.view.notified,
	}
	if w.failures++; !p.Decline {
		w.failures = 0
	}
	switch {
	case w.failures == 1: // the declined permit may be free again, but other permits come first
		p.First = (w.tried[len(w.tried)-1] + 1 + w.Permits - p.Count) % w.Permits
	case w.failures == 0 && len(w.pending) > 0: // a minority has offered this permit
		p.First = w.pending[0].permit % w.Permits
	case w.failures > 1, p.Count < w.Permits: // a node may keep offering a permit that is taken on the other nodes
		p.First = int(w.Random(time.Duration(w.Permits)))
	}
	if now := time.Now(); last || w.scanNow || w.isFirst() && !now.Before(w.nextScan()) {
		p.Count, w.scanned = w.Permits, now
	}
	return p
}
