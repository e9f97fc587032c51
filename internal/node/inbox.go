package node

import (
	"sync/atomic"

	"github.com/redlatch/redlatch/pool"
)

// An Inbox is a channel on which a node notifies waiting clients when it hands a lock to them.
type Inbox struct {
	Name string
	Open atomic.Bool // the process is subscribed to the channel
}

// Notifies reports whether the node notifies the waiting clients of this process.
func (n *Node) Notifies() bool {
	in := n.Inbox.Load()
	return in != nil && in.Open.Load()
}

// address adds the inbox to a request that joins or leaves a wait queue.
func (n *Node) address(req *pool.Request) {
	if in := n.Inbox.Load(); in != nil && (req.Wait || req.Again) {
		req.Inbox, req.Listens = in.Name, req.Wait && in.Open.Load()
	}
}
