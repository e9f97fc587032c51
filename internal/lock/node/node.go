// Package node sends requests to one lock server. It records whether the server answers, and sends pending releases.
//
// Invariant: every key that a request may have set on the server is eventually released, or expires.
package node

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/health"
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
	Client

	Only bool // the Locker has no other node; set before the first request

	queue atomic.Int32 // a QueueState

	// Inbox is where the node notifies waiting clients of this process. It is nil until a client waits.
	Inbox atomic.Pointer[Inbox]

	// Borrowed counts the connections that the Locker uses for top-ups, or to speed up handoffs and calls with several locks.
	Borrowed atomic.Int64

	ownExtensions atomic.Uint32 // see traffic
	rivals        atomic.Int64  // see recordRivals

	reporter reporter

	topUps map[*TopUp]struct{} // those that are not over; guarded by topUpQueue.mu
	closed bool                // see CloseTopUps; guarded by topUpQueue.mu

	background *tasks.Group
}

// A QueueState tells whether a node supports wait queues. A Redis server may forbid the scripts that implement them, so
// the state is unknown until the node has answered a waiting client.
type QueueState int32

const (
	QueueUnknown QueueState = iota
	QueueKept
	QueueMissing
)

// New returns a Node for the client c. Background work runs in the given group.
func New(c Client, s *Server, background *tasks.Group) *Node {
	return &Node{Server: s, Client: c, background: background}
}

// Permanent reports whether err means that the node will refuse all further requests like req until the user solves the
// problem. If the node has served this client before, most problems count as temporary, because an administrator may be
// changing permissions or passwords. These problems are always permanent:
//
//   - The client was closed.
//   - The client does not support clusters, but the server belongs to a cluster.
//   - The server forbids scripts, and has never run a script for this client.
//   - The node cannot provide a fencing token, the restart guard or readers, and has never done so for this client.
//   - The name of the lock is in another slot than the key that such a feature requires.
func (n *Node) Permanent(req *pool.Request, err error) bool {
	if errors.Is(err, pool.ErrUnsupported) || errors.Is(err, health.ErrNoVote) {
		return (req.Guard > 0 && !n.guarded.Load()) || (req.Fenced && !n.fenced.Load()) || (req.AsReader && !n.servedReader.Load()) ||
			health.RefusedWith(err, "crossslot ")
	}
	if _, permanent := pool.Remedy(err); !permanent {
		return false
	}
	return !n.served.Load() || errors.Is(err, pool.ErrClientClosed) || health.RefusedWith(err, "moved ") ||
		!n.scripted.Load() && health.RefusedWith(err, "eval")
}

// Queue reports whether the node supports wait queues, as far as this is known.
func (n *Node) Queue() QueueState { return QueueState(n.queue.Load()) }

// Ask sends q and returns the answer, like [pool.Pool.Ask].
func (n *Node) Ask(ctx context.Context, q *request.Request, caller Caller) (pool.Answer, error) {
	req := Errand{Caller: caller}
	req.Request = *q // in the literal, q would be copied twice
	n.address(&req.Request)
	a, err := n.Run(ctx, &req)
	n.recordFeatures(&req, &a, err)
	return a, err
}

// MayAcquire reports whether the client can still send an acquire with the given value, although its caller has given up.
func (n *Node) MayAcquire(value string) bool {
	return n.traits.Late != nil && n.traits.Late.MayAcquire(value)
}

// recordFeatures records which features the node supports, according to its answer to req.
func (n *Node) recordFeatures(req *Errand, a *pool.Answer, err error) {
	if err == nil && !n.scripted.Load() {
		n.served.Store(true)
		n.scripted.Store(req.Op != pool.Acquire || req.Explain || req.Wait || req.NeedsFenceOrGuard())
	}
	n.recordTest(&req.Request.Request, *a)
	if !n.guarded.Load() && (a.Guarded || errors.Is(err, pool.ErrQuarantined)) {
		n.guarded.Store(true)
	}
	if a.Fence > 0 && !n.fenced.Load() {
		n.fenced.Store(true)
	}
	if req.AsReader && err == nil {
		n.servedReader.Store(true)
	}
	switch {
	case !req.Wait || err != nil:
	case a.Place != 0:
		n.queue.Store(int32(QueueKept))
	default: // if wait queues have worked on this node before, assume that they will work again
		n.queue.CompareAndSwap(int32(QueueUnknown), int32(QueueMissing))
	}
}
