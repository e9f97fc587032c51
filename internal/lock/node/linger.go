package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A failed call waits for its cleanup for three of the server's round trips, within these bounds.
const (
	minLinger = 20 * time.Millisecond
	maxLinger = 250 * time.Millisecond
)

// maxAfterWork limits the node timeout for [AfterWork].
const maxAfterWork = 500 * time.Millisecond

// A Linger tells why a call keeps waiting for a node after its context has ended. The zero value means that it does not.
type Linger uint8

const (
	// BeforeRelease waits for the answer to an acquire. The release then cannot overtake it, and needs no new connection.
	BeforeRelease Linger = 1 + iota
	// ForCleanup waits for a release, because the program may exit when the call returns.
	ForCleanup
	// LastChance waits for a release that no retry follows, so it also outlasts a short stall.
	LastChance
	// AfterWork waits for the release that follows a holder's work. Every graceful shutdown depends on that release.
	AfterWork
)

// Linger returns how long a call with the given node timeout keeps waiting for n. The result is 0 if n is already silent.
func (n *Node) Linger(why Linger, timeout time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	short := min(max(3*n.Latency(), minLinger), maxLinger, timeout)
	beforeRelease := min(short/2, maxLinger-short) // together with the wait for the release, at most maxLinger
	switch {
	case n.condition(now, timeout) == Unresponsive:
		return 0
	case why == AfterWork:
		return n.usualTimeout(min(maxAfterWork, timeout))
	case why == LastChance:
		return min(maxLinger-beforeRelease, timeout)
	case n.silence.requests >= minAsked && n.silence.length(now, timeout) > short:
		return 0
	case why == BeforeRelease:
		return beforeRelease
	}
	return short
}

// linger returns the context in which req waits for its answer.
func (n *Node) linger(ctx context.Context, req *Request) (context.Context, context.CancelFunc) {
	why, timeout := req.Linger, req.Timeout
	if why == 0 {
		return ctx, func() {}
	}
	return scope.Linger(ctx, func() time.Duration { return n.Linger(why, timeout) })
}

// start passes the first copy of req to the [starter].
func (n *Node) start(ctx context.Context, req *Request) (pool.Answer, func(context.Context) (pool.Answer, error)) {
	first, wait := req.Request, req.interval()
	first.Timeout = req.Patience
	switch {
	case req.Linger == AfterWork: // it would keep waiting anyway, and watching a context costs time
		ctx, wait = context.WithoutCancel(ctx), min(wait, unwatched)
	case req.Op == pool.Release: // some clients would drop the command at the deadline
		ctx = withoutDeadline{ctx}
	}
	return n.starter.Start(ctx, first, wait)
}

// unwatched is how long a release after the work waits before it looks at its context.
const unwatched = 50 * time.Millisecond

type withoutDeadline struct{ context.Context }

func (withoutDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }
