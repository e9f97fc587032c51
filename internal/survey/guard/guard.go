// Package guard keeps the restart guard of a Locker's nodes up to date. A node begins the guard's waiting period at the
// first guarded request after a restart or a failover. If that request came from a nightly job, the node would refuse
// the job, however long ago the failover was.
//
// Invariant: between two visits to the nodes, no goroutine runs, and no timer keeps a Locker from being collected. Lockers
// share no timer and no channel, because those must not leave a bubble of package synctest.
package guard

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

const (
	// The time between two visits is half the duration of the guard, within these bounds.
	minInterval = 500 * time.Millisecond
	maxInterval = time.Minute

	never time.Duration = math.MaxInt64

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
	pool protocol.Inspector
	id   any // equal for pools with the same wrapper; comparable
}

// A watcher records which guarded requests the server of one client needs, and when. The first Group that finds a visit
// due makes that visit for all Groups. A watcher is safe for concurrent use.
type watcher struct {
	groups int // the number of Groups that have joined and are not closed; guarded by the mu of the Client

	allAsked time.Time // when the guard last answered in all scopes; used only by the visit under way

	mu       sync.Mutex
	uses     []use         // one for each scope and wrapper, the most recent last; guarded by mu
	visits   int           // guarded by mu
	interval time.Duration // guarded by mu
	last     time.Time     // when the current interval began; guarded by mu
	visiting bool          // guarded by mu
	closed   bool          // the client is closed; guarded by mu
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
	w.interval = min(w.interval, max(u.Guard/2, minInterval))
}

// next returns the time until the next visit is due. It returns never if the client is closed.
func (w *watcher) next(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.left(now)
}

// left implements next. The caller holds mu.
func (w *watcher) left(now time.Time) time.Duration {
	switch {
	case w.closed:
		return never
	case w.last.Sub(now) > w.interval: // by the clock of another bubble
		return 0
	}
	return max(w.last.Add(w.interval).Sub(now), 0)
}

// beginIfDue begins a new interval if a visit is due. It reports whether the caller must call visit, which is not the
// case while the previous visit is under way.
func (w *watcher) beginIfDue(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left(now) > 0 {
		return false
	}
	idle := !w.visiting
	w.last, w.visiting = now, true
	return idle
}

// visit makes the visit that beginIfDue has asked for. Each visit begins with the next scope, because a client might
// send each tenant to another server.
func (w *watcher) visit(running context.Context) error {
	w.mu.Lock()
	first := w.visits % len(w.uses)
	w.visits++
	uses := slices.Concat(w.uses[first:], w.uses[:first])
	w.mu.Unlock()

	err := w.askAll(running, uses)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.visiting, w.closed = false, errors.Is(err, pool.ErrClientClosed)
	return err
}

// askAll asks the guard in the first scope, and returns that result. Only if the node may have lost data since all scopes
// were last asked, it asks in the other scopes as well. With tracing, each span is a scope, so there are often maxUses.
func (w *watcher) askAll(running context.Context, uses []use) error {
	err := uses[0].ask(running)
	if w.showsNewLoss(err, uses[0].Guard) && askEach(running, uses[1:]) {
		w.allAsked = time.Now()
	}
	return err
}

// showsNewLoss reports whether err is a refusal of the guard whose waiting period may have begun after w.allAsked.
func (w *watcher) showsNewLoss(err error, guard time.Duration) bool {
	left := protocol.QuarantineLeft(err)
	if left == 0 {
		return errors.Is(err, pool.ErrQuarantined) // a custom pool might not report the time
	}
	began := time.Now().Add(left - guard) // after the reply, so a delay can only cause more requests
	return began.After(w.allAsked)
}

// askEach asks the guard in each scope, and reports whether the guard has answered in all of them.
func askEach(running context.Context, uses []use) bool {
	answered := 0
	for _, u := range uses {
		if running.Err() != nil {
			return false
		}
		switch err := u.ask(running); {
		case err == nil, errors.Is(err, pool.ErrQuarantined):
			answered++
		case errors.Is(err, pool.ErrNoAnswer):
			return false
		}
	}
	return answered == len(uses)
}

func (u *use) ask(running context.Context) error {
	ctx, cancel := context.WithCancel(u.Scope.Context())
	defer cancel()
	defer context.AfterFunc(running, cancel)()
	return u.pool.Guard(ctx, u.Timeout, u.Name, u.Guard)
}
