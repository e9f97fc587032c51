package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// restores reports whether the request q sets the key again after the answer a. It does not if the expiry is unknown.
func (c *Claim) restores(q *request.Spec, a protocol.Answer) bool {
	return q.Restore && a.State == protocol.Absent && c.Owner.Holds() && c.Owner.Valid()
}

// Restore sets the key on a Locker's only node, after the extension q from the given time has not found it. It uses no lane.
func (c *Claim) Restore(ctx context.Context, n *node.Node, q *request.Spec, start time.Time) (protocol.Answer, error) {
	spent := time.Since(start)
	again := q.Restoration().After(q, spent)
	if q.Hard {
		again = again.Within(max(1, q.Limits.Timeout-spent))
	}
	a, err := c.sendAndRecord(ctx, n, 0, &again, c)
	if holds := c.Owner.ForfeitIfExpired(); !holds { // even if Unlock was called, its release may have arrived before the key was set
		c.postpone(ctx, n, 0, q.Restoration().Reversal())
	}
	return a, err
}

// restoreOrExtend is like Restore, but repeats the extension q if the key exists again. The heartbeat may have set that key with the
// value of the lock.
func (c *Claim) restoreOrExtend(ctx context.Context, n *node.Node, q *request.Spec, start time.Time) (protocol.Answer, error) {
	a, err := c.Restore(ctx, n, q, start)
	if a.State != protocol.Other {
		return a, err
	}
	again := q.Repetition(start, false)
	return c.sendAndRecord(ctx, n, 0, &again, c)
}

// restoreOrExtend is like [Claim.restoreOrExtend], in the lane of node i.
func (t laneTask) restoreOrExtend(i int) (protocol.Answer, error) {
	a, err := t.restore(i)
	if a.State != protocol.Other || !t.nodes.All[i].Only {
		return a, err
	}
	a, err = t.claim.sendAndRecord(t.ctx, t.nodes.All[i], i, t.request, t.Round)
	return a, t.recordAnswer(i, t.request, a, err)
}

// repair runs fix after all earlier commands in the lane of node i, whose key is missing or too short, or whose wait queue still
// contains the holder. The node does not count toward the quorum of r, but it can count the next time the lock is extended.
func (r *Round) repair(i int, fix func()) {
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	defer l.mu.Unlock()
	t := laneTask{Round: r, repair: fix}
	if l.add(t) {
		go l.drain(i, t)
	}
}

// restore sets the key again on node i, which has lost it. It does nothing if the lock is no longer held. It runs in
// the node's lane, so a later release is sent after this request.
func (r *Round) restore(i int) (protocol.Answer, error) { return r.restoreFor(i, r.q.Expiry) }

// restoreFor is like restore, with the given time to live.
func (r *Round) restoreFor(i int, ttl time.Duration) (protocol.Answer, error) {
	q := r.q.Restoration().Expiring(ttl).As(request.Taking)
	// Unlock marks the lock as released before it sends the release. As a result, if the lock is still marked as held
	// here, the release will be sent after this request.
	if !r.claim.Owner.Holds() {
		return protocol.Answer{State: protocol.Absent}, nil
	}
	defer r.claim.Owner.ForfeitIfExpired()
	a, err := r.claim.sendAndRecord(r.ctx, r.nodes.All[i], i, &q, r)
	return a, r.recordAnswer(i, &q, a, err)
}

// passGuardAgain is called before an extension with the restart guard, if node i has already confirmed a release of the value,
// or may have the key only from a [replacement]. It has the results of [Round.settleUnsent].
//
// Exclusion: if the node still has the key, there are two possible reasons. Either the node has handed the lock to this
// client, or it was replaced by a replica that missed the release. Such a replica may also be unaware that the old server has
// since granted the lock to another client. An acquire therefore comes first, which fails if the guard forbids the node to vote.
func (r *Round) passGuardAgain(i int) (a protocol.Answer, settled bool, err error) {
	if a, err := r.restore(i); err != nil || a.State == protocol.Absent {
		return a, true, err
	}
	ended := !r.claim.Owner.Holds() // during that acquire
	return protocol.Answer{State: protocol.Absent}, ended, nil
}

// recordMissingKey records that node i had no key to extend. It returns true if the other nodes have already extended
// the lock. The caller must then set the key on node i again.
func (r *Round) recordMissingKey(i int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = r.lost.With(i)
	return r.won
}

// repairMissingKeys is called when the votes t have decided an extension. If the lock is extended, it sets the key again on
// the nodes that have lost it. After a late extension, only a top-up does that.
func (r *Round) repairMissingKeys(t *Tally) {
	extended := t.Verdict == quorum.Won && r.claim.Owner.Holds()
	if !extended {
		return
	}
	r.mu.Lock()
	r.won = true
	lost := r.lost
	r.mu.Unlock()
	for _, i := range lost.Nodes() {
		r.repair(i, func() { r.restore(i) })
	}
}
