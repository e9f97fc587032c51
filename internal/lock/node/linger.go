package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A failed call waits for its cleanup for three of the server's round trips, within these bounds.
const (
	minLinger = 20 * time.Millisecond
	maxLinger = 250 * time.Millisecond
)

// maxAfterWork limits the node timeout for [request.AfterWork].
const maxAfterWork = 500 * time.Millisecond

// Linger returns how long a call with the given node timeout keeps waiting for n. The result is 0 if n is already silent.
func (n *Node) Linger(why request.Linger, timeout time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	short := min(max(3*n.Latency(), minLinger), maxLinger, timeout)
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
func (n *Node) linger(ctx context.Context, req *Errand) (context.Context, scope.Lingerer) {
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

// start passes the first copy of req to the [traits.Starter]. Only a request that has no prompt answer then needs an
// [exchange].
func (n *Node) start(ctx context.Context, req *Errand) (pool.Answer, func(context.Context) (pool.Answer, error)) {
	wait := req.interval()
	switch {
	case req.Linger == request.AfterWork: // it would keep waiting anyway, and watching a context costs time
		ctx, wait = context.WithoutCancel(ctx), min(wait, unwatched)
	case req.Op == pool.Release, req.Awaited(): // some clients would drop the command at the deadline
		ctx = withDeadline{ctx, req.deadline}
	}
	return n.traits.Starter.Start(ctx, req.FirstCopy(req.Patience), wait)
}

// unwatched is how long a release after the work waits before it looks at its context.
const unwatched = 50 * time.Millisecond

// A withDeadline replaces the deadline of a context. The zero time means no deadline.
type withDeadline struct {
	context.Context
	deadline time.Time
}

func (c withDeadline) Deadline() (time.Time, bool) { return c.deadline, !c.deadline.IsZero() }
