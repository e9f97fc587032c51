package node

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// This file keeps a try with the restart guard from a server that is about to evict locks. For other tries, the look does that.

// sendGuarded implements [Node.Send] for a try with [request.Spec.HeedsMemory].
func (n *Node) sendGuarded(ctx context.Context, q *request.Spec, caller Caller) (protocol.Answer, error) {
	start := time.Now() // a reading counts from before it was made
	switch policy := n.Restarts.GuardedMemory(start); policy {
	case "":
		return n.send(ctx, q, caller, noLook)
	case protocol.MemoryUnknown:
		return n.sendCheckingMemory(ctx, q, caller, start)
	default:
		return protocol.Answer{}, protocol.NotSent((&pool.EvictionError{Policy: policy}).Refusal())
	}
}

// sendCheckingMemory makes the try q read the server's memory, and records the result.
func (n *Node) sendCheckingMemory(ctx context.Context, q *request.Spec, caller Caller, start time.Time) (protocol.Answer, error) {
	checking := q.CheckingMemory()
	a, err := n.send(ctx, &checking, caller, noLook)
	if full := protocol.EvictionOf(err); full != nil {
		n.Restarts.RecordGuardedMemory(full.Policy, start)
	} else if err == nil || errors.Is(err, pool.ErrQuarantined) {
		n.Restarts.RecordGuardedMemory("", start)
	}
	return a, err
}
