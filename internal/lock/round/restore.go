package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// restores reports whether the request q sets the key again after the answer a. It does not if the expiry is unknown.
func (c *Claim) restores(q *request.Spec, a pool.Answer) bool {
	return q.Restore && a.State == pool.Absent && c.Owner.Holds() && c.Owner.Valid()
}

// restore sets the key again after the extension q, which began at the given time, has not found it.
func (c *Claim) restore(ctx context.Context, n *node.Node, q *request.Spec, start time.Time) (pool.Answer, error) {
	spent := time.Since(start)
	again := q.Restoration().After(q, spent)
	if q.Hard {
		again = again.Within(max(1, q.Limits.Timeout-spent))
	}
	a, err := c.ask(ctx, n, 0, &again, c)
	if holds := c.Owner.ForfeitIfExpired(); !holds { // even if Unlock was called, its release may have arrived before the key was set
		c.postpone(ctx, n, 0, q.Restoration().Reversal())
	}
	return a, err
}

// repair runs setKey after all earlier commands in the lane of node i, which lacks the key. The node does not count toward
// the quorum of r, but it can count the next time the lock is extended.
func (r *Round) repair(i int, setKey func()) {
	l := &r.claim.Lanes[i]
	l.mu.Lock()
	defer l.mu.Unlock()
	r.enqueue(i, laneTask{Round: r, repair: setKey})
}

// restore sets the key again on node i, which has lost it. It does nothing if the lock is no longer held. It runs in
// the node's lane, so a later release is sent after this request.
func (r *Round) restore(i int) (pool.Answer, error) { return r.restoreFor(i, r.q.Expiry) }

// restoreFor is like restore, with the given time to live.
func (r *Round) restoreFor(i int, ttl time.Duration) (pool.Answer, error) {
	q := r.q.Restoration().Expiring(ttl).As(request.Taking)
	// Unlock marks the lock as released before it sends the release. As a result, if the lock is still marked as held
	// here, the release will be sent after this request.
	if !r.claim.Owner.Holds() {
		return pool.Answer{State: pool.Absent}, nil
	}
	defer r.claim.Owner.ForfeitIfExpired()
	return r.sendInLane(i, &q)
}

// recordMissingKey records that node i had no key to extend. It returns true if the other nodes have already extended
// the lock. The caller must then set the key on node i again.
func (r *Round) recordMissingKey(i int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = r.lost.With(i)
	return r.won
}

// end records whether the round has extended the lock, and returns the nodes on which the key must be set again.
func (r *Round) end(won bool) quorum.Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.won = won
	if !won {
		return 0
	}
	return r.lost
}
