// Package aside runs calls in separate goroutines, so that the caller returns in time even if a
// call hangs.
package aside

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Max limits the calls that are still running after their context is done. Once a Group has counted Max such calls, new
// calls wait. When any call returns, the count is reset to zero. Max is greater than one because a client library can
// hang on several dead connections before it dials a new one.
const Max = 16

// MaxUrgent is the limit for a call that looks for a working connection while the overdue calls hang on dead ones.
const MaxUrgent = 16 * Max

// grace is how long a cancelled call can keep running before it is overdue. A program can cancel many calls at once
// while a healthy server is about to answer them, and that must not make other calls fail.
const grace = time.Second

// ErrFull is returned by Run if the context has ended while Max calls were overdue.
var ErrFull = errors.New("too many earlier calls have not returned yet")

// A Group counts the overdue calls to one node. A call is overdue if it is still running after its context is done, and
// no other call has returned since it began.
type Group struct {
	mu      sync.Mutex
	returns uint64        // how many calls have returned; guarded by mu
	overdue int           // guarded by mu
	room    chan struct{} // closed when a call returns; nil if no call waits for that; guarded by mu
}

// enter waits until fewer calls are overdue than the limit allows, and returns the value of g.returns.
func (g *Group) enter(ctx context.Context, limit int) (returns uint64, err error) {
	g.mu.Lock()
	if g.overdue < limit {
		defer g.mu.Unlock()
		return g.returns, nil
	}
	if g.room == nil {
		g.room = make(chan struct{})
	}
	room := g.room
	g.mu.Unlock()
	select {
	case <-room:
		return g.enter(ctx, limit)
	case <-ctx.Done():
		return 0, ErrFull
	}
}

// tryEnter is like enter, but returns false instead of waiting.
func (g *Group) tryEnter(limit int) (returns uint64, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.returns, g.overdue < limit
}

// leave records that a call has returned.
func (g *Group) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.returns, g.overdue = g.returns+1, 0
	if g.room != nil {
		close(g.room)
		g.room = nil
	}
}

// count counts an abandoned call as overdue, unless a call has returned since enter returned the given value.
func (g *Group) count(returns uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.returns == returns {
		g.overdue++
	}
}

// Run calls the "call" function in a separate goroutine and returns its result. If ctx is done first, Run returns
// ctx.Err and leaves the goroutine running. When the call eventually returns, the goroutine passes the returned value
// to the "late" function.
//
// If extraWait is not nil, Run keeps waiting after the deadline of ctx, for the duration that
// extraWait returns.
//
// If too many calls are overdue, Run first waits until one of them returns. If ctx is done before that, Run returns
// [ErrFull] without running the function.
func Run[T any](ctx context.Context, g *Group, extraWait func() time.Duration, call func() (T, error), late func(T)) (T, error) {
	var none T
	f := &function[T]{call: call, late: late}
	if err := f.Start(ctx, g, Max, f); err != nil {
		return none, err
	}
	if err := f.Wait(ctx, extraWait); err != nil {
		return none, err
	}
	return f.value, f.err
}

// A function is the Task of [Run].
type function[T any] struct {
	Call
	call  func() (T, error)
	late  func(T)
	value T
	err   error
}

func (f *function[T]) Run()  { f.value, f.err = f.call() }
func (f *function[T]) Late() { f.late(f.value) }
