package memory

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// runs counts the starts of all nodes.
var runs atomic.Uint64

// ageOfNew is the age that a node reports before its first restart. A Locker would take a young node for one that may have
// lost locks.
const ageOfNew = 365 * 24 * time.Hour

// look serves an Acquire with [protocol.Request.Look]. The caller holds mu.
func (n *Node) look(req protocol.Request, now time.Time) (a protocol.Answer, err error) {
	server := n.identity()
	listed := req.Lists(server)
	if listed || req.Look == protocol.AnyServer {
		a, err = n.serveAny(req, now)
	}
	a.Server = server
	if !listed {
		a.Origin = &protocol.Origin{Run: server, Age: min(now.Sub(n.cleared), ageOfNew)}
	}
	return a, err
}

// identity returns a text that differs between any two nodes, and changes with [Node.Clear]. The caller holds mu.
func (n *Node) identity() string {
	if n.run == "" {
		n.run = strconv.FormatUint(runs.Add(1), 10)
	}
	return n.run
}
