package node

import (
	"errors"

	"github.com/redlatch/redlatch/internal/health"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A QueueState tells whether a node supports wait queues. A Redis server may forbid the scripts that implement them, so
// the state is unknown until the node has answered a waiting client.
type QueueState int32

const (
	QueueUnknown QueueState = iota
	QueueKept
	QueueMissing
)

// Permanent reports whether err means that the node will refuse all further requests like req until the user solves the
// problem. If the node has served this client before, most problems count as temporary, because an administrator may be
// changing permissions or passwords. These problems are always permanent:
//
//   - The client was closed.
//   - The client does not support clusters, but the server belongs to a cluster.
//   - The server forbids scripts, and has never run a script for this client.
//   - The node cannot provide a fencing token, the restart guard or readers, and has never done so for this client.
//   - The name of the lock is in another slot than the key that such a feature requires.
func (n *Node) Permanent(req *protocol.Request, err error) bool {
	if errors.Is(err, protocol.ErrUnsupported) || errors.Is(err, health.ErrNoVote) {
		return (req.Guard > 0 && !n.guarded.Load()) || (req.Fenced && !n.fenced.Load()) || (req.AsReader && !n.servedReader.Load()) ||
			health.RefusedWith(err, "crossslot ")
	}
	if _, permanent := protocol.Remedy(err); !permanent {
		return false
	}
	return !n.served.Load() || errors.Is(err, pool.ErrClientClosed) || health.RefusedWith(err, "moved ") ||
		!n.scripted.Load() && health.RefusedWith(err, "eval")
}

// Queue reports whether the node supports wait queues, as far as this is known.
func (n *Node) Queue() QueueState { return QueueState(n.queue.Load()) }

// recordFeatures records which features the node supports, according to its answer to req.
func (n *Node) recordFeatures(req *nodeRequest, a *protocol.Answer, err error) {
	if onlyLooked(a) {
		return
	}
	if err == nil && !n.scripted.Load() {
		n.served.Store(true)
		n.scripted.Store(req.Op != protocol.Acquire || req.Explain || req.Wait || req.NeedsFenceOrGuard() || a.Server != "")
	}
	if req.TestInbox {
		n.recordTest(&req.Spec.Request, *a)
	}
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
