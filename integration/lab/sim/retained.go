package sim

import (
	"errors"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// checkRetainRequest is called when a client asks a node to keep a lock for the rest of the WithMinHold duration. It
// checks that the holder had finished its work before the lock was lost.
func (j *judge) checkRetainRequest(t *try) {
	f := t.function
	switch {
	case t.mutex.client.killed: // no node receives the requests of a killed client
	case f == nil, f.returned == never:
		j.report(ruleRetention, "a node is asked to retain %s before the function has returned", t.value)
	case f.err != nil:
		j.report(ruleRetention, "a node is asked to retain %s, but the function failed: %v", t.value, f.err)
	case errors.Is(f.cause, redlatch.ErrLost):
		j.report(ruleRetention, "a node is asked to retain %s, but the lock was lost: %v", t.value, f.cause)
	}
}

// checkExtendRequest is called when a client asks a node to extend a lock. It reports a violation if the lock was
// released more than a node timeout ago. A shorter delay is allowed, because the request may have been queued behind
// earlier requests.
func (j *judge) checkExtendRequest(t *try, now time.Duration) {
	c := t.mutex.client
	if last := t.ended; last < never && now > last+j.world.s.nodeTimeout(c.id)+c.pausedFor(last, now)+slack {
		j.report(ruleRenewal, "a node is asked to extend %s, but the lock ended at %v", t.value, last)
	}
}

// lockRetained records that WithMinHold keeps the lock after f has returned. Other clients must not get the lock until
// the duration d has passed since f acquired it, even if the client of f is killed. The caller must not hold the
// world's mu.
func (j *judge) lockRetained(f *function, d time.Duration) {
	w := j.world
	w.mu.Lock()
	defer w.mu.Unlock()
	c := f.client
	if c.killed {
		return
	}
	// Allow for clock drift. The client's clock measures the part of d before the release, and the servers' clocks
	// measure the rest.
	drift := time.Duration(2*c.spec.drift*float64(d)) + slack
	h := history.Hold{Client: c.name, Name: lockNames[f.mutex.lock], Value: f.try.value + "/retained", From: w.now(), To: f.acquired() + d - drift}
	if h.From < h.To {
		j.retained = append(j.retained, h)
		j.retentions = append(j.retentions, retention{f.mutex, h})
		j.memories = append(j.memories, memory{f.mutex, h.Value, period{h.From, h.To}})
	}
	for i, s := range w.servers {
		if s.spec.wrongRate || s.offset != 0 || c.clockChanges() {
			continue
		}
		for _, change := range s.changes {
			if limit := f.started + d + drift - f.returned + time.Millisecond; change.value == h.Value && change.until-change.at > limit {
				j.report(ruleRetention, "node %d retains %s for %v, want at most %v", i, f.try.value, change.until-change.at, limit)
			}
		}
	}
}

// acquired returns the time at which the client learned that a quorum of nodes had granted the lock.
func (f *function) acquired() time.Duration {
	var yes quorum.Set
	for _, a := range f.try.answers {
		if a.op == protocol.Acquire && a.yes {
			if yes = yes.With(a.node); f.mutex.rule().won(yes) {
				return a.at
			}
		}
	}
	return f.started
}
