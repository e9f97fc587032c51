package round

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/ledger"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// askDirectly implements Ask for a single node. It needs no lane and no Round.
func (ns *Nodes) askDirectly(ctx context.Context, c *Claim, q *request.Request) Tally {
	if q.Awaited() {
		barrier := ns.All[0].Barriers.Raise(q, make(chan struct{}))
		defer barrier.Done()
	}
	a, err := c.askOnly(ctx, ns.All[0], q)
	t := ns.newTally(&q.Request)
	t.Ended = err != nil && ctx.Err() != nil
	if err == nil {
		err = noVote(&q.Request, a)
	}
	if t.Ended && errors.Is(err, pool.ErrNoAnswer) {
		t.Silent = quorum.First(1)
	}
	if !t.Ended || t.Silent != 0 {
		c.observe(ctx, 0, q.Op, err)
	}
	t.count(0, a, err)
	return t
}

// Booked records that the only node has granted the booking of the acquire q, and returns that grant as an answer to q.
func (ns *Nodes) Booked(c *Claim, q *request.Request) Tally {
	a := pool.Answer{State: pool.Yes, Place: pool.Joined, Owner: c.Value}
	c.update(0, func(l ledger.Ledger) ledger.Ledger { return l.After(q, a, nil) })
	t := ns.newTally(&q.Request)
	t.count(0, a, nil)
	return t
}

// askOnly sends q to a Locker's only node.
func (c *Claim) askOnly(ctx context.Context, n *node.Node, q *request.Request) (pool.Answer, error) {
	if q.Op != pool.Release && ctx.Err() != nil {
		return pool.Answer{}, pool.NotSent(ctx.Err())
	}
	start := time.Now()
	a, err := c.ask(ctx, n, 0, q, c)
	if a.Resent {
		c.resent.Store(true)
	}
	switch {
	case err != nil:
	case q.LeavesTraces() && ctx.Err() != nil: // the call has waited for this answer only to clean up
		return pool.Answer{}, ctx.Err()
	case c.restores(q, a):
		return c.restore(ctx, n, q, start)
	}
	return a, err
}

// restores reports whether the request q sets the key again after the answer a. It does not if the expiry is unknown.
func (c *Claim) restores(q *request.Request, a pool.Answer) bool {
	return q.Restore && a.State == pool.Absent && c.Owner.Holds() && c.Owner.Valid()
}

// restore sets the key again after the extension q, which began at the given time, has not found it.
func (c *Claim) restore(ctx context.Context, n *node.Node, q *request.Request, start time.Time) (pool.Answer, error) {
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
