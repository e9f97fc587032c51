package guard

import (
	"reflect"
	"sync"
	"weak"

	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/internal/tasks"
	"github.com/redlatch/redlatch/pool"
)

// A Group keeps the guard on the nodes of one Locker up to date, from the first call of Note until the Group is closed
// or garbage collected. All Groups over one client share one watcher. A Group is safe for concurrent use.
type Group struct {
	Pools      []pool.Pool
	Background *tasks.Group // counts the visits that Close has cancelled

	mu      sync.Mutex
	members []member // nil before the first use; guarded by mu
	closed  bool     // guarded by mu
}

// A member is a pool of a Group, together with the watcher of its client.
type member struct {
	pool    pool.Inspector
	id      any // see use.id
	slot    *slot
	watcher *watcher
}

// A slot leads to the watcher of a client. The pointer is weak, because a watcher points to its client.
type slot struct {
	mu      sync.Mutex
	watcher weak.Pointer[watcher] // guarded by mu
}

var slots shared.Map[slot]

// Note records a use of the guard. It does not block.
func (g *Group) Note(u Use) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return
	}
	if g.members == nil {
		for _, p := range g.Pools {
			if inspector, ok := p.(pool.Inspector); ok {
				s := slots.Of(shared.Client(p))
				g.members = append(g.members, member{inspector, idOf(p), s, s.join()})
			}
		}
	}
	for _, m := range g.members {
		m.watcher.note(use{u, m.pool, m.id})
	}
}

// Close ends the visits to each node that no other Group watches.
func (g *Group) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.slot.leave(m.watcher) {
			m.watcher.close(g.Background)
		}
	}
	g.closed, g.members = true, nil
}

// join returns the watcher of the client, and counts the caller as one of its Groups.
func (s *slot) join() *watcher {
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
func (s *slot) leave(w *watcher) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.groups--
	return w.groups == 0
}

// idOf returns the ID of p, or nil if p has no comparable ID.
func idOf(p pool.Pool) any {
	if p, ok := p.(pool.Identified); ok && reflect.ValueOf(p.ID()).Comparable() {
		return p.ID()
	}
	return nil
}
