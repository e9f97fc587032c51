package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/ledger"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// replace sends the try q to node i, for which the key with the value [request.Spec.Replaces] counts as free. The node first
// gives that key the value of q. If it deleted the key instead, a standby of the finished job could acquire the lock.
//
// Exclusion: the first step is no vote. The acquire finds the key like that of an attempt whose reply was lost, so the pause, the
// restart guard and the fencing token apply as usual.
func (c *Claim) replace(ctx context.Context, n *node.Node, i int, q *request.Spec, caller node.Caller) (protocol.Answer, error) {
	start := time.Now()
	step := q.Replacement(q.Replaces, start.Add(q.Expiry))
	before := c.update(i, func(l ledger.Ledger) ledger.Ledger { return l.Asking(q) })
	a, err := n.Send(ctx, &step, caller)
	c.update(i, func(ledger.Ledger) ledger.Ledger { return before.After(q, a, err) })
	if err != nil {
		return a, err
	}

	step = q.AfterReplacement(start, a.Retained)
	return c.sendAndRecord(ctx, n, i, &step, caller)
}
