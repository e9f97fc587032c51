package guard

import (
	"context"
	"sync"
	"time"
	"weak"

	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/quorum"
)

// A Group keeps the guard on the nodes of one Locker up to date, from the first call of Note until the Group is closed
// or garbage collected, or the clients are closed. A Group has one timer for all its nodes. All Groups over one client
// share one watcher, so more Groups cause no more visits. A Group is safe for concurrent use.
type Group struct {
	Nodes      []Node
	Background *tasks.Group // counts the visits under way

	mu       sync.Mutex
	watched  []watchedNode      // nil before the first use, and after Close; guarded by mu
	timer    *time.Timer        // nil before the first use; guarded by mu
	cancel   context.CancelFunc // ends the visits under way; nil before the first use; guarded by mu
	shortest time.Duration      // the shortest guard that g has noted; guarded by mu
	closed   bool               // guarded by mu
}

// A Node is a node of a Group that can keep the guard.
type Node struct {
	Pool   protocol.Inspector
	ID     any // see use.id
	Client *Client
}

// A watchedNode is a node of a Group, together with the watcher of its client.
type watchedNode struct {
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
	if g.timer == nil {
		g.begin()
	}
	for _, n := range g.watched {
		n.watcher.note(use{u, n.Pool, n.ID})
	}
	if u.Guard < g.shortest { // else the visits are not due any earlier
		g.shortest = u.Guard
		g.schedule(time.Now())
	}
}

// Close cancels the visits that g has begun. Other Groups over the same clients make the later visits.
func (g *Group) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.watched {
		n.Client.leave(n.watcher)
	}
	if g.timer != nil {
		g.timer.Stop()
		g.cancel()
	}
	g.closed, g.watched = true, nil
}

// begin joins the watchers, and creates the timer. The caller holds mu.
func (g *Group) begin() {
	for _, n := range g.Nodes {
		g.watched = append(g.watched, watchedNode{n, n.Client.join()})
	}
	running, cancel := context.WithCancel(context.Background())
	weakly := weak.Make(g)
	g.shortest = never
	g.cancel, g.timer = cancel, time.AfterFunc(maxInterval, func() {
		if g := weakly.Value(); g != nil {
			g.visit(running)
		}
	})
}

// schedule sets the timer for the next visit that is due. The caller holds mu.
func (g *Group) schedule(now time.Time) {
	wait := never
	for _, n := range g.watched {
		wait = min(wait, n.watcher.next(now))
	}
	if wait != never {
		g.timer.Reset(wait)
	}
}

// visit begins the visits that are due, and sets the timer again. It does not block, so a hung node delays no other.
func (g *Group) visit(running context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now, watched, start := time.Now(), g.watched, g.Background.Go // the visits must not keep g alive
	var due quorum.Set
	for i, n := range watched {
		if n.watcher.beginIfDue(now) {
			due = due.With(i)
		}
	}
	g.schedule(now)
	visit := func(ctx context.Context, i int) (struct{}, error) { return struct{}{}, watched[i].watcher.visit(ctx) }
	start(func() {
		for range survey.Each(running, due, start, visit) { // each watcher has recorded its result
		}
	})
}

// join returns the watcher of the client, and counts the caller as one of its Groups.
func (s *Client) join() *watcher {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watcher.Value()
	if w == nil || w.groups == 0 {
		w = &watcher{interval: maxInterval, last: time.Now()}
		s.watcher = weak.Make(w)
	}
	w.groups++
	return w
}

// leave undoes join.
func (s *Client) leave(w *watcher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.groups--
}
