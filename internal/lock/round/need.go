package round

import (
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// This file decides which nodes the quorum needs. A Round asks these nodes even if they are slow or unresponsive. With
// Patience, it also waits for them beyond the node timeout.

var _ node.Caller = (*Round)(nil)

// Needs implements [node.Caller]. It reads the clock, so that its result does not depend on whether the timer of the round
// or that of a request fires first.
func (r *Round) Needs() bool { return r.needs.Load() && time.Since(r.start) < r.limit() }

// Stray implements [node.Caller].
func (r *Round) Stray(n *node.Node, anew bool) { r.claim.Stray(n, anew) }

// limit returns how long the round waits for a node, counted from its start.
func (r *Round) limit() time.Duration {
	switch {
	case r.q.Patience == 0, !r.needs.Load():
		return r.q.Timeout
	case r.split.Load(): // the client blocks other clients meanwhile, so it waits only as long as redsync does
		return min(max(r.q.Timeout, r.q.Expiry/20), r.q.Patience)
	}
	return r.q.Patience
}

// reconsider is called after each answer. It asks the skipped nodes if the other nodes cannot be a quorum any more.
//
// An acquire needs no further node once a quorum has answered, even if the vote is split. Otherwise, a hung minority
// would delay each hand-over of a busy lock. Only a try with [Request.Decides] lets the other nodes decide a split vote.
func (r *Round) reconsider(t *Tally) {
	switch acquire := r.q.Op == pool.Acquire; {
	case acquire && t.rule.Judge(quorum.Votes{Yes: t.Votes.Yes | t.Other}) == quorum.Won:
		if !r.q.Decides || t.Verdict == quorum.Won || t.Taken() {
			r.needs.Store(false)
		} else if r.split.Store(true); t.Verdict == quorum.Lost {
			r.insist(t, 0)
		}
	case !r.needs.Load():
	case acquire && t.Unreachable(), !acquire && t.Verdict == quorum.Lost:
		r.insist(t, 0)
	}
}

// undecided reports whether the round must wait for further answers. If a try with [Request.Decides] is lost only
// because nodes were skipped, the remaining answers show whether these nodes must be asked.
func (r *Round) undecided(t *Tally) bool {
	if t.Verdict != quorum.Lost || !r.q.Decides || t.complete() {
		return t.Verdict == quorum.Pending
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return !t.noQuorumWithout(t.Votes.No &^ r.skipped)
}

// firstWait returns how long a round waits before it turns to the skipped nodes. That is a node timeout, but an
// extension keeps half of its Patience for their answers.
func (q *Request) firstWait() time.Duration {
	if q.Op == pool.Extend && q.Patience > 0 {
		return min(q.Timeout, q.Patience/2)
	}
	return q.Timeout
}

// waitLonger is called after the first wait, and at each multiple of the node timeout. It returns false if the round must
// give up.
func (r *Round) waitLonger(t *Tally) bool {
	waited := time.Since(r.start)
	left := r.limit() - waited
	if left <= 0 || !r.needs.Load() {
		return false
	}
	var again quorum.Set
	if r.q.Op == pool.Extend { // a failed node may recover before a silent one, and the lock has no time for another round
		again = t.failed()
	}
	r.insist(t, again)
	r.timer.Reset(min(left, r.q.Timeout-waited%r.q.Timeout))
	return true
}

// insist sends the request to the skipped nodes and to the given ones, unless their votes cannot change the result.
func (r *Round) insist(t *Tally, also quorum.Set) {
	r.mu.Lock()
	some := r.skipped&t.Votes.No | also
	if t.noQuorumWithout(t.Votes.No &^ some) {
		r.mu.Unlock()
		return
	}
	r.skipped &^= some
	r.mu.Unlock()
	r.insists.Store(true)
	for _, i := range some.Nodes() {
		r.sendToSkipped(i, t)
	}
}

// skip records that the request is not sent to node i. A release becomes a pending release of the node, but only when
// the round no longer needs the node's answer.
func (r *Round) skip(i int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.q.cleansUp() && !r.needs.Load() {
		r.claim.postpone(r.ctx, r.nodes.All[i], i, r.q)
		return
	}
	r.skipped = r.skipped.With(i)
}

// dismiss records that the round needs no further answer.
func (r *Round) dismiss() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.needs.Store(false)
	if !r.q.cleansUp() {
		return
	}
	for _, i := range r.skipped.Nodes() {
		r.claim.postpone(r.ctx, r.nodes.All[i], i, r.q)
	}
}

// Awaited returns the nodes that have yet to answer. The caller knows that a request of c is under way.
func (c *Claim) Awaited() quorum.Set {
	if c.Lanes == nil {
		return quorum.First(1)
	}
	var busy quorum.Set
	for i := range c.Lanes {
		l := &c.Lanes[i]
		l.mu.Lock()
		if l.busy {
			busy = busy.With(i)
		}
		l.mu.Unlock()
	}
	return busy
}
