// Package node sends requests to one lock server. It records whether the server answers, and sends pending releases.
//
// Invariant: every key that a request may have set on the server is eventually released, or expires.
package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/protocol"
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

	topUps map[*TopUpJob]struct{} // those that Close must end; guarded by topUpQueue.mu
	closed bool                   // see CloseTopUps; guarded by topUpQueue.mu

	background *tasks.Group
}

// New returns a Node for the client c. Background work runs in the given group.
func New(c Description, s *Server, background *tasks.Group) *Node {
	return &Node{Server: s, Description: c, background: background}
}

// Send sends q to the server, and returns the answer like [pool.Pool.Ask]. It adds the node's inbox to q, and learns from the
// answer which features the server supports. A try fails with a [*restart.Pause] if the server may have lost locks, and
// with a [*pool.EvictionError] if it is about to lose them.
func (n *Node) Send(ctx context.Context, q *request.Spec, caller Caller) (protocol.Answer, error) {
	if q.Call.Pause > 0 {
		return n.sendLooking(ctx, q, caller)
	}
	if q.HeedsMemory {
		return n.sendGuarded(ctx, q, caller)
	}
	return n.send(ctx, q, caller, noLook)
}

// send implements Send for the given [protocol.Request.Look].
func (n *Node) send(ctx context.Context, q *request.Spec, caller Caller, look string) (protocol.Answer, error) {
	req := nodeRequest{Caller: caller}
	req.Spec = *q // in the literal, q would be copied twice
	n.address(&req.Spec)
	req.SetLook(look)
	a, err := n.sendAndWait(ctx, &req)
	n.recordFeatures(&req, &a, err)
	return a, err
}

// sendAndWait sends req, and counts the server as silent until it answers. It waits as long as req allows. Like
// [pool.Pool.Ask], it can block for longer if the pool is not bounded, so that later commands do not overtake a request that
// has failed. It modifies req.
func (n *Node) sendAndWait(ctx context.Context, req *nodeRequest) (protocol.Answer, error) {
	start, timeout := time.Now(), req.Limits.Timeout
	sent, underWay, err := n.waitToSend(ctx, req, start)
	if err != nil {
		return protocol.Answer{}, n.explain(ctx, req, start, timeout, err)
	}
	if req.Op == protocol.Extend && n.countsRivals(underWay) {
		defer n.recordRivals(n.traffic())
	}

	a, err := n.startOrHedge(n.watch(ctx, req), req, sent, underWay)
	if req.Op == protocol.Extend {
		n.recordExtension(err)
	}
	if n.end(sent, err, timeout) {
		n.probe(ctx, req, spare) // if the request was shorter than a handshake, only a probe can connect
	}
	if err != nil {
		return a, n.explain(ctx, req, start, timeout, err)
	}
	return a, nil
}

// startOrHedge starts req in the driver, and returns a prompt answer. Without one, req becomes a [hedgedRequest], unless
// it has a hard limit. The request begins at start. The number of requests under way, underWay, includes req.
func (n *Node) startOrHedge(ctx context.Context, req *nodeRequest, start time.Time, underWay int) (protocol.Answer, error) {
	if req.Awaited() {
		ctx = n.prepareAwaited(ctx, req)
	}
	if req.Hard {
		return n.sendUnhedged(ctx, req, start)
	}
	makesRoom := n.mustMakeRoom(req, underWay)
	if n.traits.Starter == nil || req.Via != nil || makesRoom {
		return n.hedge(ctx, req, start, makesRoom, nil)
	}

	forDriver, wait := req.promptWait(ctx)
	a, finish := n.traits.Starter.StartWithRecovery(forDriver, req.Original(req.QuorumTimeout), wait)
	if finish != nil {
		return n.hedge(ctx, req, start, false, finish)
	}
	n.measure(start, nil)
	return a, nil
}

// MayAcquire reports whether the client can still send an acquire with the given value, although its caller has given up.
func (n *Node) MayAcquire(value string) bool {
	return n.traits.Late != nil && n.traits.Late.MayAcquire(value)
}
