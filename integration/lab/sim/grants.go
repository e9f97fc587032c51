package sim

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A client can book the lock with an acquire. The holder's release then sets the key for that client, and sends a
// [protocol.Handoff] with the number of the acquire. The judge treats this grant as a late answer, and only to the latest request.
//
// A granted key is not a reservation, so every rule for the key of a holder applies to it. A client that is paused, killed or
// cut off therefore blocks the lock until the expiry, and any other client must use the key or release it.

// bookingCounts tells how often the steps of a booking have occurred.
type bookingCounts struct {
	requests int // rounds with a booking
	arrived  int // grants that have reached their client before its next request
	accepted int // locks that a client has acquired by a grant
	ghosts   int // keys that were set after their attempt had ended, and have stayed until the expiry
}

func (b *bookingCounts) add(other bookingCounts) {
	b.requests += other.requests
	b.arrived += other.arrived
	b.accepted += other.accepted
	b.ghosts += other.ghosts
}

// handoffArrived records and checks a notification if it grants the latest request of a try. Any other notification only
// invites the client to ask again.
func (j *judge) handoffArrived(l *link, h protocol.Handoff, now time.Duration) {
	t := j.tries[h.Value]
	if t == nil || t.mutex.client != l.client {
		return
	}
	latest := t.lastRound()
	grants := latest.booking != 0 && h.Booking == latest.booking
	if j.world.log != nil {
		j.world.logEvent(now, l.client.name, "handoff %s ← %d: grants the latest request: %t", h.Value, l.node, grants)
	}
	if !grants || latest.grantedAt != never {
		return
	}
	r := &t.rounds[slices.Index(t.rounds, latest)]
	r.grantedAt, r.grantedBy = now, l.node
	j.bookings.arrived++
	j.checkGrant(l, t, latest.start)
}

// checkGrant checks that a grant means as much as the answer yes to the request that was sent at the given time.
func (j *judge) checkGrant(l *link, t *try, asked time.Duration) {
	c := l.client
	if c.spec.fenced || c.spec.guard > 0 {
		j.report(ruleGrant, "node %d granted %s to %s, which needs a fencing token or the restart guard", l.node, t.value, c.name)
	}
	setsKey := func(change keyChange) bool {
		whole := change.ttl >= c.spec.expiry.Truncate(time.Millisecond)
		return change.granted && change.value == t.value && change.at >= asked && whole
	}
	for _, s := range j.world.serversOf(l.node) {
		if slices.ContainsFunc(s.changes, setsKey) {
			return
		}
	}
	j.report(ruleGrant, "node %d granted %s, but has not set the key with the whole expiry since %v", l.node, t.value, asked)
}

// checkAcceptedGrant checks a Lock that has succeeded although no node has answered yes. Its latest request has a grant.
func (j *judge) checkAcceptedGrant(t *try, call history.Call) {
	j.bookings.accepted++
	m, c, latest := t.mutex, t.mutex.client, t.lastRound()
	if !m.rule().won(quorum.Set(0).With(latest.grantedBy)) {
		j.report(ruleVotes, "%s's Lock of %s succeeded by the grant of one of several nodes", c.name, t.value)
	}
	// A pause is no excuse, because the client must read its clock before it sends the request.
	late := m.Until().Add(-c.validity()).Sub(c.clock.read(latest.start))
	if renewed := len(t.extendsSent) > 0; late > 0 && !renewed {
		j.report(ruleValidity, "%s's Until of %s counts from %v after its booking, which was sent at %v",
			c.name, t.value, late, latest.start)
	}
	due := max(latest.grantedAt, t.lastAnswerAt(latest)) // the client first waits until its request ends
	if c.pausedFor(due, call.End) == 0 && due+maxJitter < call.End {
		j.report(ruleDuration, "%s's Lock of %s was granted at %v, but returned later", c.name, t.value, due)
	}
}

// lastAnswerAt returns when the last copy of the request of r has ended, or 0 if none has.
func (t *try) lastAnswerAt(r round) (at time.Duration) {
	for _, a := range t.answers {
		if a.op == protocol.Acquire && a.round == r.key {
			at = max(at, a.at)
		}
	}
	return at
}

// grantGone counts a ghost if the granted key k has expired, and its attempt had ended before the grant. A late copy of an
// acquire causes such a key: see judge.acquireArrivedLate and judge.setAfterFinalRelease.
func (j *judge) grantGone(node int, k key, at time.Duration) {
	t := j.tries[k.value]
	if t == nil || t.mutex.client.killed || j.world.servers[node].milliseconds(at) < k.expires {
		return
	}
	afterEnd := func(c keyChange) bool { return c.granted && c.value == k.value && c.at > t.ended }
	if slices.ContainsFunc(j.world.servers[node].changes, afterEnd) {
		j.bookings.ghosts++
	}
}
