// Package guard keeps the restart guard of a Locker's nodes up to date. A node begins the guard's waiting period at the
// first guarded request after a restart or a failover. If that request came from a nightly job, the node would refuse
// the job, however long ago the failover was.
//
// Invariant: between two visits to the nodes, no goroutine runs, and no timer keeps a watcher from being collected.
package guard

import (
	"context"
	"errors"
	"slices"
	"sync"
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

	// maxUses is the number of scopes that a watcher remembers.
	maxUses = 256
)

// A Use describes a call with the restart guard.
type Use struct {
	Scope   scope.Scope // each tenant of a client can have its own record of the guard
	Name    string      // the name of the lock, or ""
	Guard   time.Duration
	Timeout time.Duration // how long a visit waits for the node
}

// A use is a Use together with the pool of the call. Pools over one client can differ in their wrappers.
type use struct {
	Use
	pool pool.Inspector
	id   any // equal for pools with the same wrapper; comparable
}

// A watcher sends a guarded request to the server of one client at regular intervals. It does so until all its Groups
// are closed or garbage collected. It is safe for concurrent use.
type watcher struct {
	groups int // the number of Groups that have joined and are not closed; guarded by the mu of the slot

	mu       sync.Mutex
	uses     []use              // one for each scope and wrapper, the most recent last; guarded by mu
	visits   int                // guarded by mu
	interval time.Duration      // guarded by mu
	timer    *time.Timer        // nil before the first use; guarded by mu
	cancel   context.CancelFunc // ends the visit that is under way; nil if there is none; guarded by mu
	closer   *tasks.Group       // counts that visit as a task; nil before close; guarded by mu
}

// note records a use of the guard. It does not block.
func (w *watcher) note(u use) {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := func(other use) bool { return other.Scope == u.Scope && other.id == u.id }
	if i := slices.IndexFunc(w.uses, same); i >= 0 || len(w.uses) == maxUses {
		i = max(i, 0)
		w.uses = slices.Delete(w.uses, i, i+1)
	}
	w.uses = append(w.uses, u)
	switch interval := min(max(u.Guard/2, minInterval), maxInterval); {
	case w.timer == nil:
		w.interval, w.timer = interval, newTimer(interval, weak.Make(w))
	case interval < w.interval:
		w.interval = interval
		w.timer.Reset(interval)
	}
}

// close ends the visits. A visit that is under way becomes a task of the given group.
func (w *watcher) close(background *tasks.Group) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closer, w.uses = background, nil
	w.timer.Stop()
	if w.cancel != nil {
		background.Begin()
		w.cancel()
	}
}

func newTimer(after time.Duration, weakly weak.Pointer[watcher]) *time.Timer {
	return time.AfterFunc(after, func() {
		if w := weakly.Value(); w != nil {
			w.beginVisit()
		}
	})
}

// beginVisit sets the timer again, and begins a visit unless one is under way. The scopes take turns at being first,
// because a client might send each tenant to another server.
func (w *watcher) beginVisit() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closer != nil {
		return
	}
	w.timer.Reset(w.interval)
	if w.cancel != nil {
		return
	}
	first := w.visits % len(w.uses)
	w.visits++
	uses := slices.Concat(w.uses[first:], w.uses[:first])
	running, cancel := context.WithCancel(context.Background())
	w.cancel = cancel
	go func() {
		defer w.endVisit()
		visit(running, uses)
	}()
}

func (w *watcher) endVisit() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cancel()
	if w.cancel = nil; w.closer != nil {
		w.closer.End()
	}
}

// visit asks the guard in the first scope. Only if the node may have lost data, it asks in the other scopes as well.
func visit(running context.Context, uses []use) {
	if !errors.Is(uses[0].ask(running), pool.ErrQuarantined) {
		return
	}
	for _, u := range uses[1:] {
		if running.Err() != nil || errors.Is(u.ask(running), pool.ErrNoAnswer) {
			return
		}
	}
}

func (u *use) ask(running context.Context) error {
	ctx, cancel := context.WithCancel(u.Scope.Context())
	defer cancel()
	defer context.AfterFunc(running, cancel)()
	return u.pool.Guard(ctx, u.Timeout, u.Name, u.Guard)
}
