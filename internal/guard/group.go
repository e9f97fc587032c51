package guard

import (
	"sync"
	"weak"

	"github.com/redlatch/redlatch/internal/tasks"
	"github.com/redlatch/redlatch/pool"
)

// A Group keeps the guard on the nodes of one Locker up to date, from the first call of Note until the Group is closed
// or garbage collected. All Groups over one client share one watcher. A Group is safe for concurrent use.
type Group struct {
	Nodes      []Node
	Background *tasks.Group // counts the visits that Close has cancelled

	mu      sync.Mutex
	members []member // nil before the first use; guarded by mu
	closed  bool     // guarded by mu
}

// A Node is a node of a Group that can keep the guard.
type Node struct {
	Pool   pool.Inspector
	ID     any // see use.id
	Client *Client
}

// A member is a node of a Group, together with the watcher of its client.
type member struct {
	Node
	watcher *watcher
}

// A Client leads to the watcher of a Redis client. The pointer is weak, because a watcher points to its client. The zero
// value is ready for use.
type Client struct {
	mu      sync.Mutex
	watcher weak.Pointer[watcher] // guarded by mu
}

// Note records a use of the guard. It does not block.
func (g *Group) Note(u Use) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return
	}
	if g.members == nil {
		for _, n := range g.Nodes {
			g.members = append(g.members, member{n, n.Client.join()})
		}
	}
	for _, m := range g.members {
		m.watcher.note(use{u, m.Pool, m.ID})
	}
}

// Close ends the visits to each node that no other Group watches.
func (g *Group) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.Client.leave(m.watcher) {
			m.watcher.close(g.Background)
		}
	}
	g.closed, g.members = true, nil
}

// join returns the watcher of the client, and counts the caller as one of its Groups.
func (s *Client) join() *watcher {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watcher.Value()
	if w == nil || w.groups == 0 {
		w = new(watcher)
		s.watcher = weak.Make(w)
	}
	w.groups++
	return w
}

// leave undoes join, and reports whether the caller was the last Group of w.
func (s *Client) leave(w *watcher) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.groups--
	return w.groups == 0
}
