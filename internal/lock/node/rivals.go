package node

import (
	"errors"

	"github.com/redlatch/redlatch/pool"
)

// The rivals of an extension are the commands that receive a connection while the extension is under way. They include the
// program's own commands, but no extensions. A slow extension with many rivals has waited in the client's queue. Without
// rivals, the server is slow, and more concurrent extensions would gain nothing.

// A counter is a pool whose client counts the uses of its connections.
type counter interface {
	// Checkouts returns how often the client has handed out a connection. The count wraps around. It may omit the commands
	// that have not waited.
	Checkouts() uint32
}

// countsRivals reports whether req needs its rivals counted, as one of so many requests under way. With fewer requests, no
// renewal waits at the gate.
func (n *Node) countsRivals(req *Errand, underWay int) bool {
	return req.Op == pool.Extend && n.counter != nil && underWay >= n.Connections
}

// recordRivals is called after an extension. The argument is the result of otherCommands before that extension.
func (n *Node) recordRivals(before uint32) {
	rivals := int32(n.otherCommands() - before) // can be negative, because an extension counts only at its end
	n.rivals.Store(max(rivals, 0))
}

// otherCommands counts the commands that were not extensions. Only the difference between two results has a meaning.
func (n *Node) otherCommands() uint32 { return n.counter.Checkouts() - n.extensions.Load() }

// recordExtension counts a request that has ended with err, if that request was an extension and may have used a connection.
func (n *Node) recordExtension(req *Errand, err error) {
	if req.Op == pool.Extend && !errors.Is(err, pool.ErrNotSent) {
		n.extensions.Add(1)
	}
}
