package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/scope"
)

// A failed call waits for its cleanup for lingerTrips of the server's round trips, within these bounds. That covers a release
// whose script must be loaded first.
const (
	lingerTrips = 3
	minLinger   = 20 * time.Millisecond
	maxLinger   = 250 * time.Millisecond
)

// maxAfterWork limits the node timeout for [request.AfterWork].
const maxAfterWork = 500 * time.Millisecond

// Linger returns how long a call with the given node timeout keeps waiting for n. The result is 0 if n is already silent.
func (n *Node) Linger(why request.Linger, timeout time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	short := min(max(lingerTrips*n.Latency(), minLinger), maxLinger, timeout)
	beforeRelease := min(short/2, maxLinger-short) // together with the wait for the release, at most maxLinger
	switch {
	case n.condition(now, timeout) == Unresponsive:
		return 0
	case why == request.AfterWork:
		return n.usualTimeout(min(maxAfterWork, timeout))
	case why == request.LastChance:
		return min(maxLinger-beforeRelease, timeout)
	case n.silence.requests >= minAsked && n.silence.length(now, timeout) > short:
		return 0
	case why == request.BeforeRelease:
		return beforeRelease
	}
	return short
}

// linger returns the context in which req waits for its answer.
func (n *Node) linger(ctx context.Context, req *nodeRequest) (context.Context, scope.Lingerer) {
	why, timeout := req.Linger, req.Limits.Timeout
	if why == 0 || ctx.Done() == nil {
		return ctx, scope.Lingerer{}
	}
	return scope.Linger(ctx, func() time.Duration {
		if why == request.BeforeRelease { // a late answer raises the latency, and thereby the wait for the release
			scope.LimitCleanup(ctx, maxLinger)
		}
		return n.Linger(why, timeout)
	})
}
