package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/quorum"
)

// Abort cleans up after a failed attempt to acquire the lock. It sends the release q to every node that may have the key
// or a queue entry, even if the caller's context has ended. If c has lanes, Abort waits until the given time, or
// until ctx ends, except for the nodes that are distant in acquired. A call that fails then waits for the rest
// with [scope.WaitForCleanup].
func (ns *Nodes) Abort(ctx context.Context, c *Claim, q request.Spec, acquired *Tally, until time.Time) {
	c.releaseStrays(ctx, q)
	if c.Lanes == nil {
		c.abortOnly(ctx, ns.All[0], q)
		return
	}
	t, r := ns.askSome(ctx, c, q, quorum.First(len(ns.All)))
	t.distant = acquired.distant
	for i, err := range acquired.Errs {
		failsSlowly := err != nil && acquired.Contended() && ns.All[i].SlowFailure() != nil // the split vote must not wait for that
		if (request.Unanswered(err) || failsSlowly) && !t.Counted(i) {                      // the node will not answer the release either
			t.count(i, protocol.Answer{}, err)
		}
	}
	r.WaitForRemaining(ctx, &t, until)
}

// abortOnly implements Abort without lanes.
func (c *Claim) abortOnly(ctx context.Context, n *node.Node, q request.Spec) {
	l := c.ledger(0)
	own := q.Hardened()
	own.SetEntry(l.MayHaveEntry())
	if debt := l.Owed(&own); !debt.Paid() {
		n.AddPendingNow(ctx, &own, debt)
	}
}

// GiveBack sends the release q to the nodes that have granted the lock, and reports whether the client can reuse the
// value. That requires all of them to confirm the release, and no repeated or hedged release to follow. Such a request could
// otherwise delete the key of a later grant, after the client has counted that vote.
//
// Exclusion: a wrong "true" would let the client count a key that is about to be deleted.
func (ns *Nodes) GiveBack(ctx context.Context, c *Claim, q request.Spec, granted quorum.Set, until time.Time) bool {
	t, r := ns.askSome(ctx, c, q, granted)
	r.WaitForRemaining(ctx, &t, until)
	for _, i := range granted.Nodes() {
		if !t.Counted(i) || t.Err(i) != nil || c.ledger(i).Releasing() {
			return false
		}
	}
	return true
}

// Withdraw sends the check q in the background to each of several nodes that may have c in its wait queue. It sends q once, and
// the ledger keeps the entry, so the release still removes an entry that q has missed.
func (ns *Nodes) Withdraw(ctx context.Context, c *Claim, q request.Spec) {
	if len(ns.All) == 1 || !c.MayHaveEntry() { // a single node removes the entry when it grants the lock
		return
	}
	r := ns.newRound(ctx, c, q)
	r.timer.Stop() // no goroutine waits for the answers
	for i := range ns.All {
		r.repair(i, func() { r.withdraw(i) })
	}
}

// withdraw implements Withdraw for node i. It runs in the node's lane, so the ledger contains the answer to the acquire.
func (r *Round) withdraw(i int) {
	n := r.nodes.All[i]
	if !r.claim.ledger(i).MayHaveEntry() || n.Unavailable(r.ctx, &r.q) != nil {
		return
	}
	r.nodes.Borrow(1)
	defer r.nodes.Borrow(-1)
	n.Send(r.ctx, &r.q, r)
}

// askSome sends q only to the given nodes. For each of the other nodes, it records errNothingToRelease. No quorum
// depends on the answers, so q is never hedged.
func (ns *Nodes) askSome(ctx context.Context, c *Claim, q request.Spec, some quorum.Set) (Tally, *Round) {
	r := ns.newRound(ctx, c, q)
	return r.broadcast(ctx, some), r
}

// Linger returns how long a call keeps waiting for the nodes after its context has ended: see [node.Node.Linger].
func (ns *Nodes) Linger(why request.Linger, timeout time.Duration) time.Duration {
	var longest time.Duration
	for _, n := range ns.All {
		longest = max(longest, n.Linger(why, timeout))
	}
	return longest
}

// Lingering returns the context in which a call waits for the release q. With several nodes, the context ends briefly
// after ctx. A single node creates such a context itself, and only if its answer is late. So does each node for an awaited
// release.
func (ns *Nodes) Lingering(ctx context.Context, q *request.Spec) (context.Context, scope.Lingerer) {
	if ns.Direct || q.Awaited() {
		return ctx, scope.Lingerer{}
	}
	why, timeout := q.Linger, q.Limits.Timeout
	return scope.Linger(ctx, func() time.Duration { return ns.lingerForQuorum(why, timeout) })
}

// lingerForQuorum is like Linger, but returns 0 if a quorum would need a node that is already silent.
func (ns *Nodes) lingerForQuorum(why request.Linger, timeout time.Duration) time.Duration {
	var votes quorum.Votes
	for i, n := range ns.All {
		votes.Cast(i, n.Linger(why, timeout) > 0)
	}
	if ns.Rule.Judge(votes) != quorum.Won {
		return 0
	}
	return ns.Linger(why, timeout)
}

// beginCleanup tells the call and the node that node i is about to receive the release r. The returned function ends that
// cleanup.
func (r *Round) beginCleanup(i int) (end func()) {
	n, done := r.nodes.All[i], make(chan struct{})
	scope.AddCleanup(r.ctx, done, n.Linger(request.ForCleanup, r.q.Limits.Timeout))
	if r.q.Awaited() {
		return n.Barriers.Raise(&r.q, done).Done
	}
	return func() { close(done) }
}
