package line

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// This file decides when a goroutine that waits for a permit asks the nodes, and at which permits they look.

const (
	// window is how many permits the nodes look at for an ordinary request. A look at all permits is called a scan, and
	// needs one request for each scanWindow permits.
	window     = 8
	scanWindow = 128

	// front is the last place in the queue from which a client tries a permit that only a minority sees free.
	front = 2

	// Clients that poll, and are not first in the queue, pause for up to slowPoll. They still see each offer in time.
	slowPoll = 200 * time.Millisecond

	// Without a wait queue, the pause between two passes grows to passEach for each permit, but at most to maxPassDelay.
	// On average, a client of redsync also sends one request in passEach.
	passEach     = 150 * time.Millisecond
	maxPassDelay = 5 * time.Second

	// Within these limits, the pause is at least the wait so far divided by passShare, so that a long wait costs few passes.
	// The pause is also at least passRest times the latest pass, so that the client leaves the nodes idle most of the time.
	passShare = 4
	passRest  = 4

	// maxTurns keeps the square in [permitView.nextLook] from overflowing. The pause has reached slowPoll long before.
	maxTurns = 100
)

// A permitState tells what a goroutine that waits for a permit needs to do next.
type permitState int

const (
	joining     permitState = iota // it is not in the queue, or has not told the nodes that it listens
	declining                      // it has left the queue for an offer, but the permit was taken
	following                      // another goroutine of the Locker asks the nodes
	passing                        // there is no wait queue, so it tries one permit after the other
	unreachable                    // too few nodes answer
	inQueue                        // it waits for an offer
)

// A permitView contains all that decides when a goroutine that waits for a permit asks the nodes again.
type permitView struct {
	view     view
	state    permitState
	permits  int
	failures int           // see permits.failures
	elapsed  time.Duration // the duration of the latest request
	idle     time.Time     // when the latest attempt has ended
	first    time.Time     // since when the goroutine is the first of its Locker
	scanned  time.Time     // when its latest scan has begun
}

// next implements [kind].
func (p *permits) next() plan { return p.permitView().next() }

func (p *permits) permitView() permitView {
	return permitView{
		view: *p.view, state: p.state(), permits: p.rules.Permits, failures: p.failures, elapsed: p.last.Elapsed,
		idle: p.idle, first: p.membership.firstSince, scanned: p.scanned,
	}
}

func (p *permits) state() permitState {
	switch {
	case p.ticket == nil:
		return joining
	case p.blind() && p.membership.first():
		return passing
	case p.blind():
		return following
	case !p.inbox.listens():
		return joining
	case len(p.tried) > 0:
		return declining
	case !p.membership.first():
		return following
	case p.last.Unreachable():
		return unreachable
	}
	return inQueue
}

// next returns when the goroutine must ask the nodes again.
func (v permitView) next() plan {
	var at time.Time
	switch v.state {
	case joining:
		at = atOnce
	case declining:
		at = v.idle.Add(min(minPoll<<min(v.failures, maxDoublings)-minPoll, tryEvery))
	case passing:
		at = v.nextPass()
	case inQueue:
		at = v.nextLook()
	}
	return plan{at: earliest(at, v.view.soon), retries: v.state == unreachable}
}

// waited returns how long the goroutine has been the first of its Locker without receiving a permit.
func (v permitView) waited() time.Duration { return max(0, v.idle.Sub(v.first)) }

// nextPass returns when to try all permits again. The passes must not keep the nodes busy.
func (v permitView) nextPass() time.Time {
	if v.first.After(v.idle) {
		return atOnce
	}
	delay := max(v.waited()/passShare, passRest*v.idle.Sub(v.view.at), 2*minPoll)
	return v.idle.Add(min(delay, time.Duration(v.permits)*passEach, maxPassDelay))
}

// nextLook returns when the first goroutine of a Locker must look for offers that it was not told about. If it polls, the
// pause grows with the square of the number of turns that the permits need to reach the client.
func (v permitView) nextLook() time.Time {
	if v.view.notified() {
		return earliest(v.view.at.Add(watchEvery), v.nextScan())
	}
	delay := max(v.waited()/pollShare, 2*minPoll)
	if v.view.place <= 1 {
		return v.view.at.Add(min(delay, maxPoll))
	}
	turns := time.Duration(min(1+(v.view.place-1)/v.permits, maxTurns))
	return v.view.at.Add(min(min(delay, slowPoll)*turns*turns, max(slowPoll-v.elapsed, maxPoll)))
}

// nextScan returns when the first goroutine of a Locker must look at all permits. It asks as often as a notified client
// of a plain lock, and like that client, it lets those further ahead look for an expired key first.
func (v permitView) nextScan() time.Time {
	interval := watchEvery
	if v.view.place <= 1 {
		interval = tryEvery
	}
	next := v.first.Add(interval)
	if v.scanned.After(v.first) {
		next = v.scanned.Add(interval)
	}
	if v.view.free.IsZero() || v.first.After(v.view.at) { // in the second case, the goroutines ahead have looked since then
		return next
	}
	return earliest(next, v.view.free.Add(time.Duration(max(v.view.place-1, 0))*expiryEach))
}

// scanIsDue reports whether the next request of a goroutine that has joined the queues must look at all permits.
func (p *permits) scanIsDue() bool {
	return p.tries.isLast() || (p.membership.first() && !time.Now().Before(p.permitView().nextScan()))
}

// request returns the next request to the wait queues, and counts a failed try.
func (p *permits) request() protocol.PermitRequest {
	r := protocol.PermitRequest{Permits: p.rules.Permits, Count: min(window, p.rules.Permits), Decline: len(p.tried) > 0}
	r.Collect = p.membership.first() && !p.view.notified() && p.view.known()
	if r.Decline {
		p.failures++
	} else {
		p.failures = 0
	}
	switch {
	case p.failures > 0 && p.tries.isLast(): // other starts could miss the only free permit in all repetitions
		r.First = p.afterTried()
	case p.failures == 1: // the declined permit may be free again, but other permits come first
		r.First = (p.tried[len(p.tried)-1] + 1 + p.rules.Permits - r.Count) % p.rules.Permits
	case p.failures == 0 && len(p.offers) > 0: // a minority has offered this permit
		r.First = p.offers[0].permit
	case p.failures > 1, r.Count < p.rules.Permits: // a node may keep offering a permit that is taken on the other nodes
		r.First = int(p.lock.Machine.N(time.Duration(p.rules.Permits)))
	}
	return r
}

// afterTried returns the permit that follows all permits that the goroutine has tried since its latest request.
func (p *permits) afterTried() int {
	n := p.rules.Permits
	farthest := 0
	for _, permit := range p.tried {
		farthest = max(farthest, (permit-p.first+n)%n)
	}
	return (p.first + farthest + 1) % n
}
