package sim

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A call with one value has no retry delays during a pause, so [mutex.markRound] cannot tell its rounds apart. The judge numbers
// the rounds that share a mark by their order on each link.

// A markedRound identifies the rounds of one value that have the same mark.
type markedRound struct {
	value string
	mark  time.Duration
}

// A repetition is the latest of the rounds that share a mark.
type repetition struct {
	number          int
	start           time.Duration
	asked, released quorum.Set // the nodes that have received its acquire, and those that have then received a release
	granted, taken  quorum.Set // the nodes that have answered it with yes, and those that had another client's key
}

// asksAgain reports whether a further acquire on the node belongs to r. A round with a split vote keeps its keys, and repeats
// its acquire where another client had the key. A new round would first release those keys.
func (r *repetition) asksAgain(node int) bool {
	return r.taken.Has(node) && r.granted != 0 && r.released == 0
}

// roundOf returns the identifier (round.key) of the round that req belongs to. The caller must not hold the world's mu.
func (l *link) roundOf(req protocol.Request) time.Duration {
	c, w := l.client, l.world
	key := c.roundOf(req)
	if !c.spec.oneValue {
		return key
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if req.Op == protocol.Release {
		for of, r := range c.repetitions {
			if of.value == req.Value && r.asked.Has(l.node) {
				r.released = r.released.With(l.node)
			}
		}
	}
	if req.Op != protocol.Acquire || req.Wait {
		return key
	}
	if earlier, ok := l.onlyLooked[req.Value]; ok && req.Look == protocol.AnyServer {
		return earlier // the client repeats its acquire on a server that it has just met
	}
	now, of := w.now(), markedRound{req.Value, key}
	r := c.repetitions[of]
	switch {
	case r == nil:
		r = &repetition{start: now}
		c.repetitions[of] = r
	case !c.mayHavePaused():
	case !r.asked.Has(l.node) && r.released == 0: // a round can ask a silent node later than the others
	case r.asksAgain(l.node):
	case len(c.links) == 1 && r.taken != 0 && req.FirstSent.IsZero(), // a retry can be overdue when the try after a pause ends
		r.released.Has(l.node), now > r.start && now > l.lastEnded && req.FirstSent.IsZero(): // a lane sends when a request ends
		*r = repetition{number: r.number + 1, start: now}
	}
	r.asked = r.asked.With(l.node)
	return key + time.Duration(r.number)
}

// recordVote records the answer to a request of the given round. The caller holds the world's mu.
func (l *link) recordVote(req protocol.Request, round time.Duration, a protocol.Answer) {
	mark := l.client.roundOf(req)
	r := l.client.repetitions[markedRound{req.Value, mark}]
	if req.Op != protocol.Acquire || r == nil || round != mark+time.Duration(r.number) {
		return
	}
	switch a.State {
	case protocol.Yes:
		r.granted = r.granted.With(l.node)
	case protocol.Other:
		r.taken = r.taken.With(l.node)
	}
}

// mayHavePaused reports whether any node may have paused a call of the client so far.
func (c *client) mayHavePaused() bool {
	for _, l := range c.links {
		if len(l.possiblePauses(patientUntil{latest: never})) > 0 {
			return true
		}
	}
	return false
}
