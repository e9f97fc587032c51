package round

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// Once a round is decided, a call waits for the remaining nodes for at least minRemainingWait. Healthy nodes answer much
// faster.
const minRemainingWait = 20 * time.Millisecond

// Once a round is decided, a call waits for the remaining nodes for peerFactor times as long as the decision has taken.
// Nodes that are about as fast as the quorum answer by then.
const peerFactor = 2

// A node that answers within the duration nearby never counts as distant.
const nearby = 5 * time.Millisecond

// distantNodes returns the nodes whose latest answers have taken much longer than the decision of r, provided that the other nodes
// are a quorum. While a client waited for them, it would miss its notifications, and the lock would lie idle. Only
// [Round.WaitForDistant] waits for them, because a notification ends that wait.
//
// Two kinds of clients must find their late keys soon. A client that polls asks so often that it would always have such a key, and
// the entries of waiting readers would overlap for ever.
func (r *Round) distantNodes(t *Tally) quorum.Set {
	if r.q.Polls || r.q.AsReader {
		return 0
	}
	limit := max(peerFactor*time.Since(r.start), nearby)
	distant := r.nodes.slowerThan(limit) &^ (t.Votes.Yes | t.Votes.No)
	if t.noQuorumWithout(distant | t.failed()) {
		return 0
	}
	return distant
}

// WaitForRemaining waits for the nodes that had not answered when the round was decided. It stops waiting at the given
// time, or when ctx ends. Callers use the additional answers to list every node in an error, or to check that a release
// has succeeded.
func (r *Round) WaitForRemaining(ctx context.Context, t *Tally, until time.Time) {
	r.collect(ctx, t, until, nil)
}

// WaitForDistant is like WaitForRemaining, but includes the distant nodes. A signal from notified ends the wait. It clears
// t.distant, so a later cleanup with t waits for those nodes too.
func (r *Round) WaitForDistant(ctx context.Context, t *Tally, until time.Time, notified <-chan struct{}) {
	t.distant = 0
	r.collect(ctx, t, until, notified)
}

// collect counts answers until t is complete, the given time has come, ctx has ended, or stop delivers a signal.
func (r *Round) collect(ctx context.Context, t *Tally, until time.Time, stop <-chan struct{}) {
	r.timer.Reset(time.Until(until))
	defer r.timer.Stop()
	for !t.complete() && (len(r.answers) > 0 || time.Now().Before(until)) {
		a, why := r.nextUnless(ctx, stop)
		switch {
		case why != answered:
			return
		case a.round == r && !r.askedAgain.Has(a.node): // otherwise it is an answer to RaiseFence, or too late for askAgain
			t.count(a.node, a.Answer, a.err)
		}
	}
}

// WaitForPeers waits for the remaining nodes, but for at most twice as long as the round has taken. It does not wait
// for nodes that are known to be slow, or with FailFast. The wait also ends if stop is closed.
func (r *Round) WaitForPeers(ctx context.Context, t *Tally, stop <-chan struct{}) {
	if r.q.FailFast {
		return
	}
	now := time.Now()
	slow, unresponsive := r.nodes.slow(now, r.q.Limits.Timeout)
	for _, i := range (slow | unresponsive).Nodes() {
		if !t.Counted(i) {
			t.count(i, protocol.Answer{}, errSlow)
		}
	}
	wait := peerFactor * now.Sub(r.start)
	if !r.q.Hard {
		wait = min(wait, r.q.Limits.Timeout, r.q.QuorumTimeout-now.Sub(r.start))
	}
	r.collect(ctx, t, now.Add(wait), stop)
}

// RemainingDeadline returns the time at which a call should stop waiting for the remaining nodes once a round is
// decided. The deadline depends on how long the decision took, so that the call does not wait for much slower nodes.
func RemainingDeadline(timeout, elapsed time.Duration) time.Time {
	return time.Now().Add(min(timeout, max(minRemainingWait, peerFactor*elapsed)))
}

// A wakeUp tells why the wait for an answer has ended.
type wakeUp int

const (
	answered wakeUp = iota
	timedOut
	ended
	dueAgain // see [Round.askAgain]; only while the round is undecided
)

// next waits until an answer arrives, the timer fires, or ctx ends. If an answer has already arrived, next returns this
// answer at once.
func (r *Round) next(ctx context.Context) (nodeAnswer, wakeUp) { return r.nextUnless(ctx, nil) }

// nextUnless is like next, but treats a signal from stop like the end of ctx.
func (r *Round) nextUnless(ctx context.Context, stop <-chan struct{}) (nodeAnswer, wakeUp) {
	select {
	case a := <-r.answers:
		return a, answered
	default:
	}
	select {
	case a := <-r.answers:
		return a, answered
	case <-r.timer.C:
		return nodeAnswer{}, timedOut
	case <-r.again:
		return nodeAnswer{}, dueAgain
	case <-ctx.Done():
		return nodeAnswer{}, ended
	case <-stop:
		return nodeAnswer{}, ended
	}
}

// giveUp records an error for each node that has not answered in time.
func (r *Round) giveUp(ctx context.Context, t *Tally) {
	for i := range r.nodes.All {
		if !t.Counted(i) {
			err := protocol.NoAnswer(r.limit())
			t.count(i, protocol.Answer{}, err)
			r.observe(ctx, i, err)
		}
	}
}

// countSilent records an error for each node that has been silent for a node timeout when ctx ends.
func (r *Round) countSilent(ctx context.Context, t *Tally) {
	for i, n := range r.nodes.All {
		if t.Counted(i) {
			continue
		}
		if err := n.Silent(r.start, r.q.Limits.Timeout, ctx.Err()); errors.Is(err, pool.ErrNoAnswer) {
			t.Silent = t.Silent.With(i)
			t.count(i, protocol.Answer{}, err)
			r.observe(ctx, i, err)
		}
	}
}
