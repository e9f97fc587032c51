package node

import (
	"errors"

	"github.com/redlatch/redlatch/pool"
)

// The rivals of an extension are the commands that receive a connection while the extension is under way. They include the
// program's own commands, but no extensions. A slow extension with many rivals has waited in the client's queue. Without
// rivals, the server is slow, and more concurrent extensions would gain nothing.

// traffic counts the commands of a client. Only the difference between two values has a meaning.
type traffic struct {
	commands      uint32
	extensions    uint32
	ownExtensions uint32 // those of one Node
}

func (n *Node) traffic() traffic {
	t := traffic{commands: n.answered.Load(), extensions: n.extensions.Load(), ownExtensions: n.ownExtensions.Load()}
	if n.traits.Checkouts != nil { // otherwise the program's own commands are invisible
		t.commands = n.traits.Checkouts()
	}
	return t
}

// countsRivals reports whether the rivals of an extension matter, if underWay requests are under way. With fewer requests than
// connections, no renewal waits at the gate.
func (n *Node) countsRivals(underWay int) bool {
	return n.Connections > 0 && underWay >= n.Connections
}

// recordRivals is called after an extension, with the traffic before that extension. Each Locker of the client has its own
// gate, so the Lockers divide the rivals in proportion to their extensions.
func (n *Node) recordRivals(before traffic) {
	after := n.traffic()
	commands := int64(after.commands - before.commands)
	extensions := max(int64(after.extensions-before.extensions), 1)
	own := max(int64(after.ownExtensions-before.ownExtensions), 1)
	rivals := max(commands-extensions, 0)
	n.rivals.Store(rivals * own / extensions)
}

// recordExtension counts an extension that has ended with err, if it may have used a connection.
func (n *Node) recordExtension(err error) {
	if !errors.Is(err, pool.ErrNotSent) {
		n.extensions.Add(1)
		n.ownExtensions.Add(1)
	}
}
