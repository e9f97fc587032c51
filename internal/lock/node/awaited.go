package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/scope"
)

// An awaited request becomes a [hedgedRequest] like any other. When the hedgedRequest gives up, it cancels the context of the command,
// and waits for the driver. The driver then waits for the client.

// prepareAwaited adapts an awaited request that begins now, and returns its context.
func (n *Node) prepareAwaited(ctx context.Context, req *nodeRequest) context.Context {
	quorumTimeout, timeout := req.QuorumTimeout, scope.AwaitLimit
	switch {
	case req.Recurrence == request.Undoing:
		quorumTimeout = scope.AwaitLimit
	case req.Recurrence == request.Unlocking:
		timeout = quorumTimeout
		req.deadline = n.lingeringDeadline(ctx)
	case !n.traits.HasQueue: // the client would return an acquire that is still under way
		req.uncancelled = true
	case req.Retries: // a client that obeys deadlines then leaves a dead connection, but not earlier than with redsync
		timeout = min(max(n.suspectLimit(req), request.RedsyncTimeout(req.Expiry)), scope.AwaitLimit)
	}
	req.SetAwaited(quorumTimeout, timeout)
	return scope.Awaited(ctx)
}

// lingeringDeadline returns the deadline of ctx, or the zero time. It adds the time for a release, which is sent even if
// that deadline has passed.
func (n *Node) lingeringDeadline(ctx context.Context) time.Time {
	end, ok := ctx.Deadline()
	if !ok {
		return time.Time{}
	}
	return time.Now().Add(max(time.Until(end), 0)).Add(n.usualTimeout(maxLinger))
}
