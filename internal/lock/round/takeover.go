package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/pool"
)

// takeOver implements send for the first extension of a lock that another process has acquired.
func takeOver(ctx context.Context, n *node.Node, q *request.Spec, caller node.Caller) (pool.Answer, error) {
	start := time.Now()
	step := q.Confirmation()
	a, err := n.Ask(ctx, &step, caller)
	if err != nil || a.State != pool.Yes {
		return a, err
	}
	step = q.Adoption().After(q, time.Since(start))
	a, err = n.Ask(ctx, &step, caller)
	if err != nil {
		return a, err
	}
	if a.State == pool.Other && a.Place == 0 { // the node cannot grant a reserved lock
		a.State = pool.Yes
	}
	return a, noVote(&step.Request, a)
}
