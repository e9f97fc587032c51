// Package node sends requests to one lock server. It records whether the server answers, and sends pending releases.
//
// Invariant: every key that a request may have set on the server is eventually released, or expires.
package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/pool"
)

// A Node sends requests to one lock server. All mutexes of a Locker share its Nodes, and all Lockers over one client
// share a [Server]. A Node is safe for concurrent use.
//
// A server either answers, or has been silent since some time. Calls that can do without a silent server send no requests
// to it, so no goroutines, connections or keys accumulate. Instead, a [prober] finds out when the server has recovered.
type Node struct {
	*Server
	Description

	Only bool // the Locker has no other node; set before the first request

	queue atomic.Int32 // a QueueState

	// Inbox is where the node notifies waiting clients of this process. It is nil until a client waits.
	Inbox atomic.Pointer[Inbox]

	// Borrowed counts the connections that the Locker uses for top-ups, or to speed up handoffs and calls with several locks.
	Borrowed atomic.Int64

	ownExtensions atomic.Uint32 // see traffic
	rivals        atomic.Int64  // see recordRivals

	reporter reporter

	topUps map[*TopUpJob]struct{} // those that are not over; guarded by topUpQueue.mu
	closed bool                   // see CloseTopUps; guarded by topUpQueue.mu

	background *tasks.Group
}

// New returns a Node for the client c. Background work runs in the given group.
func New(c Description, s *Server, background *tasks.Group) *Node {
	return &Node{Server: s, Description: c, background: background}
}

// Ask sends q and returns the answer, like [pool.Pool.Ask].
func (n *Node) Ask(ctx context.Context, q *request.Spec, caller Caller) (pool.Answer, error) {
	req := nodeRequest{Caller: caller}
	req.Spec = *q // in the literal, q would be copied twice
	n.address(&req.Spec)
	a, err := n.Run(ctx, &req)
	n.recordFeatures(&req, &a, err)
	return a, err
}

// Run sends req, and waits for the answer as long as req allows. Like [pool.Pool.Ask], it can block for longer if the
// pool is not bounded, so that later commands do not overtake a request that has failed. Run modifies req.
func (n *Node) Run(ctx context.Context, req *nodeRequest) (a pool.Answer, err error) {
	start, timeout := time.Now(), req.Limits.Timeout
	sent, underWay, err := n.waitToSend(ctx, req, start)
	if err == nil {
		if n.countsRivals(req, underWay) {
			defer n.recordRivals(n.traffic())
		}
		a, err = n.deliver(n.watch(ctx, req), req, sent, underWay)
		n.recordExtension(req, err)
		if n.end(err, timeout) {
			n.probe(ctx, req, spare) // if the request was shorter than a handshake, only a probe can connect
		}
	}
	if err == nil {
		return a, nil
	}
	if end, ok := ctx.Deadline(); ok && !time.Now().Before(end) {
		<-ctx.Done() // the pool has its own timer for this deadline
	}
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return a, n.Silent(start, timeout, err)
	}
	if ctx.Err() != nil && req.Linger != 0 && request.Unanswered(err) { // a timeout has passed while the request lingered
		return a, n.Silent(start, timeout, because(err, ctx.Err()))
	}
	return a, n.withObstacle(err)
}

// deliver implements Run for a request that begins at the given time, as one of so many requests under way.
func (n *Node) deliver(ctx context.Context, req *nodeRequest, start time.Time, underWay int) (a pool.Answer, err error) {
	if req.Awaited() {
		ctx = n.prepareAwaited(ctx, req)
	}
	if req.Hard {
		return n.deliverOnce(ctx, req, start)
	}
	makesRoom := n.mustMakeRoom(req, underWay)
	var finish func(context.Context) (pool.Answer, error)
	if n.traits.Starter != nil && req.Via == nil && !makesRoom {
		a, finish = n.start(ctx, req)
		if finish == nil {
			n.measure(start, nil)
			return a, nil
		}
	}
	ctx, lingerer := n.linger(ctx, req)
	defer lingerer.Stop()
	h := &hedgedRequest{nodeRequest: *req, node: n, start: start, makesRoom: makesRoom, started: finish}
	return h.run(ctx)
}

// start passes req to the [traits.RequestStarter]. Only a request that has no prompt answer then needs an
// [hedgedRequest].
func (n *Node) start(ctx context.Context, req *nodeRequest) (pool.Answer, func(context.Context) (pool.Answer, error)) {
	wait := req.interval()
	switch {
	case req.Linger == request.AfterWork: // it would keep waiting anyway, and watching a context costs time
		ctx, wait = context.WithoutCancel(ctx), min(wait, unwatched)
	case req.Op == pool.Release, req.Awaited(): // some clients would drop the command at the deadline
		ctx = withDeadline{ctx, req.deadline}
	}
	return n.traits.Starter.Start(ctx, req.Original(req.QuorumTimeout), wait)
}

// unwatched is how long a release after the work waits before it looks at its context.
const unwatched = 50 * time.Millisecond

// MayAcquire reports whether the client can still send an acquire with the given value, although its caller has given up.
func (n *Node) MayAcquire(value string) bool {
	return n.traits.Late != nil && n.traits.Late.MayAcquire(value)
}
