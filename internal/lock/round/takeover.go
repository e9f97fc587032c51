package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/pool"
)

// send sends q to one node.
//
// An extension with the restart guard or a new fencing token takes over a lock whose history is unknown. The key might
// be outdated, on a replica that has missed the release and the next acquire. So the node first confirms that it has the
// key, and then grants the lock like a reserved one. A node that the guard refuses does not prolong the key.
func (q *Request) send(ctx context.Context, n *node.Node, caller node.Caller) (pool.Answer, error) {
	if q.Op != pool.Extend || q.Guard == 0 && !q.Fenced {
		return n.Ask(ctx, q.forNode(caller))
	}
	return q.takeOver(ctx, n, caller)
}

// takeOver implements send for the first extension of a lock that another process has acquired.
func (q *Request) takeOver(ctx context.Context, n *node.Node, caller node.Caller) (pool.Answer, error) {
	step, start := *q, time.Now()
	step.Op = pool.Check
	a, err := n.Ask(ctx, step.forNode(caller))
	if err != nil || a.State != pool.Yes {
		return a, err
	}
	step.Spend(time.Since(start))
	step.Op, step.Wait, step.OwnKey = pool.Acquire, true, true
	step.restores = true
	a, err = n.Ask(ctx, step.forNode(caller))
	if err != nil {
		return a, err
	}
	if a.State == pool.Other && a.Place == 0 { // the node cannot grant a reserved lock
		a.State = pool.Yes
	}
	return a, noVote(&step.Request, a)
}
