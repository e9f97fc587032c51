package node

import (
	"container/list"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/pool"
)

// A server contains the state that the Nodes of all Lockers over one client share. The work for a hung server therefore
// does not grow with the number of Lockers. A server points to a Node, and thus to the client, only while it has work.
type server struct {
	awaited atomic.Int32 // the number of exchanges in progress
	took    atomic.Int64 // the duration of the latest answer in an exchange
	probes  probes

	served   atomic.Bool // the node has answered a request
	scripted atomic.Bool // the node has run a script
	guarded  atomic.Bool // the node's restart guard has worked
	fenced   atomic.Bool // the node has issued a fencing token

	mu           sync.Mutex
	active       list.List       // each *activeRequest under way, the earliest first; guarded by mu
	overdue      int             // how many requests have timed out since the last answer; guarded by mu
	watched      bool            // a timer is set that will check for overdue requests; guarded by mu
	latency      time.Duration   // a moving average of how long an answer takes; guarded by mu
	unresponsive time.Time       // when the node stopped answering; zero if it answers; guarded by mu
	probe        pool.Request    // sent to an unresponsive node; guarded by mu
	probeCtx     context.Context // has the values of the call whose lock the probe names; guarded by mu
	prober       *Node           // the Node of that call; guarded by mu
	wanted       time.Time       // when a call last needed the node while it was unresponsive; guarded by mu
	releases     []*release      // the releases that the node has yet to confirm; guarded by mu
	sending      []*release      // the pending releases that are being sent; guarded by mu
	confirming   bool            // the node has answered the latest pending release; guarded by mu
	pending      atomic.Bool     // releases or sending is not empty; written under mu

	// These fields belong to the goroutine that maintains the server. They are guarded by mu.
	wake  chan struct{} // signals a new pending release; has room for one signal; nil unless the goroutine is running
	users []*Node       // the Nodes whose background groups count the goroutine as a task
}

// A kind contains the properties of a Node that decide when its server counts as unresponsive.
type kind struct {
	bounded bool // the pool always returns in time
	only    bool // the Locker has no other node: see maxOverdue
}

// servers contains the servers for each kind of Node. The map is never modified.
var servers = map[kind]*shared.Map[server]{{false, false}: {}, {false, true}: {}, {true, false}: {}, {true, true}: {}}

// A use records whether a Node needs the goroutine that maintains its server. It is guarded by the server's mu.
type use struct {
	listed   bool      // the Node is in server.users
	releases bool      // the Node has pending releases; only valid within server.dismissUsers
	wanted   time.Time // like server.wanted, for the calls of this Node
}

// maintain starts the goroutine that sends probes and retries pending releases, unless this goroutine is already
// running. The goroutine is a task of the background group of n for as long as n needs it. The caller holds mu.
func (n *Node) maintain() {
	if !n.use.listed {
		n.use.listed, n.users = true, append(n.users, n)
		n.background.Begin()
	}
	if n.wake != nil {
		return
	}
	wake := make(chan struct{}, 1)
	n.wake = wake
	go func() {
		for {
			wait, more := n.step()
			if !more {
				return
			}
			pause(wait, wake)
		}
	}()
}

// pause waits for the given time, or until the channel receives a signal.
func pause(wait time.Duration, wake <-chan struct{}) {
	if wait <= 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	}
}

// dismissUsers ends the task of each Node that has no work left, so that Close does not wait for the work of other
// Lockers. The caller holds mu, and no release is being sent.
func (s *server) dismissUsers(now time.Time) {
	hangs := !s.unresponsive.IsZero()
	for _, r := range s.releases {
		if hangs || !r.suspended {
			r.node.use.releases = r.node.use.listed
		}
	}
	s.users = slices.DeleteFunc(s.users, func(n *Node) bool {
		n.use.listed = n.use.releases || hangs && now.Sub(n.use.wanted) <= unresponsiveTTL
		if n.use.releases = false; !n.use.listed {
			n.background.End()
		}
		return !n.use.listed
	})
}

// rest records that the goroutine ends. Only suspended releases can be left. The caller holds mu.
func (s *server) rest(now time.Time) {
	s.wake, s.users, s.prober, s.probeCtx = nil, nil, nil, nil
	if len(s.releases) == 0 {
		return
	}
	// If the program never releases these locks, their releases must not keep the client alive.
	last := slices.MaxFunc(s.releases, func(a, b *release) int { return a.last.Compare(b.last) }).last
	time.AfterFunc(last.Sub(now), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.releases = slices.DeleteFunc(s.releases, func(r *release) bool { return r.suspended && !r.last.After(last) })
		s.pending.Store(len(s.releases)+len(s.sending) > 0)
	})
}
