package round

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// askDirectly implements Ask for a single node. It needs no lane and no Round.
func (ns *Nodes) askDirectly(ctx context.Context, c *Claim, q *Request) Tally {
	n := ns.All[0]
	var start time.Time
	if q.Restore {
		start = time.Now()
	}
	var a pool.Answer
	err := ctx.Err()
	if err == nil {
		a, err = q.send(ctx, n, c)
	} else {
		err = pool.NotSent(err)
	}
	if a.Resent {
		c.strays.possible.Store(true)
	}
	switch {
	case q.Op == pool.Acquire && a.Resent:
		c.resent = true
	case q.Op == pool.Release:
		c.afterRelease(ctx, n, q, &a, err)
	// Valid returns false if the expiry of the lock is unknown. Extend then does not set the key again.
	case q.Op == pool.Extend && q.Restore && err == nil && a.State == pool.Absent && c.Owner.Holds() && c.Owner.Valid():
		a, err = c.restore(ctx, n, q, start)
	}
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

// afterRelease corrects the answer to the release q, and makes n repeat the release if necessary.
func (c *Claim) afterRelease(ctx context.Context, n *node.Node, q *Request, a *pool.Answer, err error) {
	*a = c.correctRelease(*a)
	if q.Final { // an entry in the wait queue is not worth the risk of a repetition: see Request.Final
		q.Again, a.Queued = false, false
	}
	switch {
	case q.Final && err == nil && a.State == pool.Yes:
	case c.Unanswered:
		n.Release(ctx, q.pending(), node.Thrice, 0)
	case err != nil || a.Queued:
		n.Release(ctx, q.pending(), node.Once, 0)
	}
}

// restore sets the key again after the extension q, which began at the given time, has not found it.
func (c *Claim) restore(ctx context.Context, n *node.Node, q *Request, start time.Time) (pool.Answer, error) {
	again := q.restoreRequest()
	if q.Spend(time.Since(start)); q.Patience == 0 {
		again.Timeout = max(1, q.Timeout-time.Since(start))
	}
	a, err := n.Ask(ctx, q.forNode(again, c))
	if !c.Owner.Holds() { // Unlock was called meanwhile, and its release may have arrived before the key was set
		again.Op, again.Timeout = pool.Release, q.Timeout
		n.Release(ctx, node.Pending{Request: again}, node.Thrice, 0)
	}
	return a, err
}

// correctRelease corrects the answer to a release that was sent more than once. If the client's key is gone although
// the lock has not expired, the first release has deleted the key, and only its reply was lost.
func (c *Claim) correctRelease(a pool.Answer) pool.Answer {
	if (a.State == pool.Absent || a.State == pool.Other) && a.Resent && c.Owner.Valid() {
		a.State = pool.Yes
	}
	return a
}

// confirmations returns how many times the Locker's only node must confirm that the key is gone after a failed attempt
// to acquire the lock. The Tally holds the result of that attempt. The method returns 0 if there is nothing to release.
func (c *Claim) confirmations(n *node.Node, acquired *Tally) node.Confirmations {
	switch {
	case c.Unanswered:
		return node.Thrice
	case acquired.Votes.Yes|acquired.NoVote != 0:
		return node.Once
	// A proxy can return an error even if the server behind it ran the command.
	case acquired.Unknown != 0 && node.Refused(acquired.Errs[0]):
		return node.Once
	case acquired.Unknown != 0:
		return node.Thrice
	case c.Queued && n.Queue() != node.QueueMissing:
		return node.Once
	}
	return 0
}
