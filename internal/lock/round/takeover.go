package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// takeOver sends q to one node, as the first extension of a lock that another process has acquired.
//
// Exclusion: an extension with the restart guard or a new fencing token takes over a lock whose history is unknown. The key
// might be outdated, on a replica that has missed the release and the next acquire. So the node first confirms that it has the
// key, and then grants the lock like a reserved one. A node that the guard refuses does not prolong the key.
func takeOver(ctx context.Context, n *node.Node, q *request.Spec, caller node.Caller) (protocol.Answer, error) {
	start := time.Now()
	step := q.Confirmation()
	a, err := n.Send(ctx, &step, caller)
	if err != nil || a.State != protocol.Yes {
		return a, err
	}
	step = q.Adoption().After(q, time.Since(start))
	a, err = n.Send(ctx, &step, caller)
	if err != nil {
		return a, err
	}
	if a.State == protocol.Other && a.Place == 0 { // the node cannot grant a reserved lock
		a.State = protocol.Yes
	}
	return a, noVote(&step.Request, a)
}
