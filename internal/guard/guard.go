// Package guard keeps the restart guard of a Locker's nodes up to date. A node begins the guard's waiting period at the
// first guarded request after a restart or a failover. If that request came from a nightly job, the node would refuse
// the job, however long ago the failover was.
//
// Invariant: between two visits to the nodes, no goroutine runs, and no timer keeps a Watcher from being collected.
package guard

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/tasks"
	"github.com/redlatch/redlatch/pool"
)

const (
	// The time between two visits is half the duration of the guard, within these bounds.
	minInterval = 500 * time.Millisecond
	maxInterval = time.Minute

	// maxUses is the number of scopes that a Watcher remembers.
	maxUses = 256
)

// A Use describes a call with the restart guard.
type Use struct {
	Scope   scope.Scope // each tenant of a client can have its own record of the guard
	Name    string      // the name of the lock, or ""
	Guard   time.Duration
	Timeout time.Duration // how long a visit waits for the node
}

// A Watcher sends a guarded request to each node at regular intervals, from the first call of Note until the Watcher is
// closed or garbage collected. It is safe for concurrent use.
type Watcher struct {
	nodes      []*node
	background *tasks.Group

	mu       sync.Mutex
	uses     []Use              // one for each scope, the most recent last; guarded by mu
	visits   int                // guarded by mu
	interval time.Duration      // guarded by mu
	timer    *time.Timer        // nil before the first use; guarded by mu
	running  context.Context    // ends the visits that are under way; guarded by mu
	stop     context.CancelFunc // cancels running; guarded by mu
	closed   bool               // guarded by mu
}

type node struct {
	pool.Inspector
	busy atomic.Bool // a visit is under way
}

// New returns a Watcher for the given pools. The visits run in the given group.
func New(pools []pool.Pool, background *tasks.Group) *Watcher {
	w := &Watcher{background: background}
	for _, p := range pools {
		if i, ok := p.(pool.Inspector); ok {
			w.nodes = append(w.nodes, &node{Inspector: i})
		}
	}
	return w
}

// Note records a use of the guard. It does not block.
func (w *Watcher) Note(u Use) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || len(w.nodes) == 0 {
		return
	}
	if i := slices.IndexFunc(w.uses, func(other Use) bool { return other.Scope == u.Scope }); i >= 0 || len(w.uses) == maxUses {
		i = max(i, 0)
		w.uses = slices.Delete(w.uses, i, i+1)
	}
	w.uses = append(w.uses, u)
	switch interval := min(max(u.Guard/2, minInterval), maxInterval); {
	case w.timer == nil:
		w.running, w.stop = context.WithCancel(context.Background())
		w.interval, w.timer = interval, newTimer(interval, weak.Make(w))
	case interval < w.interval:
		w.interval = interval
		w.timer.Reset(interval)
	}
}

// Close ends the visits.
func (w *Watcher) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed, w.uses = true, nil
	if w.timer != nil {
		w.timer.Stop()
		w.stop()
	}
}

func newTimer(after time.Duration, watcher weak.Pointer[Watcher]) *time.Timer {
	return time.AfterFunc(after, func() {
		if w := watcher.Value(); w != nil {
			w.visitAll()
		}
	})
}

// visitAll begins a visit to each node, and sets the timer again. The scopes take turns at being first, because a client
// might send each tenant to another server.
func (w *Watcher) visitAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return
	}
	first := w.visits % len(w.uses)
	w.visits++
	running, uses := w.running, slices.Concat(w.uses[first:], w.uses[:first])
	for _, n := range w.nodes {
		if n.busy.CompareAndSwap(false, true) {
			w.background.Go(func() {
				defer n.busy.Store(false)
				n.visit(running, uses)
			})
		}
	}
	w.timer.Reset(w.interval)
}

// visit asks the guard in the first scope. Only if the node may have lost data, it asks in the other scopes as well.
func (n *node) visit(running context.Context, uses []Use) {
	if !errors.Is(n.ask(running, uses[0]), pool.ErrQuarantined) {
		return
	}
	for _, u := range uses[1:] {
		if running.Err() != nil || errors.Is(n.ask(running, u), pool.ErrNoAnswer) {
			return
		}
	}
}

func (n *node) ask(running context.Context, u Use) error {
	ctx, cancel := context.WithCancel(u.Scope.Context())
	defer cancel()
	defer context.AfterFunc(running, cancel)()
	return n.Guard(ctx, u.Timeout, u.Name, u.Guard)
}
