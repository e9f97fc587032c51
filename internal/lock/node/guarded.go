package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// This file keeps a try with the restart guard from a server that is about to evict locks. For other tries, the look does that.

// sendGuarded implements [Node.Send] for a try with [request.Spec.HeedsMemory].
func (n *Node) sendGuarded(ctx context.Context, q *request.Spec, caller Caller) (protocol.Answer, error) {
	start := time.Now() // a reading counts from before it was made
	if n.Restarts.GuardedHasRoom(start) {
		return n.send(ctx, q, caller, noLook)
	}
	checking := q.CheckingMemory()
	a, err := n.send(ctx, &checking, caller, noLook)
	if err == nil {
		n.Restarts.RecordGuardedMemory(a.NearlyFull, start)
	}
	return a, err
}
