package driver

import (
	"context"
	"sync"
	"time"
)

// Bounded is the context that a client library receives for a command of [pool.Starter.Start]. It has the values of the
// caller's context, and a deadline. Unlike the contexts of package context, it needs no timer unless Follow is called.
type Bounded struct {
	values   context.Context
	deadline time.Time

	mu   sync.Mutex
	done chan struct{} // nil until Done is called; guarded by mu
	err  error         // guarded by mu
}

// Init must be called before all other methods.
func (b *Bounded) Init(ctx context.Context, deadline time.Time) {
	b.values, b.deadline = ctx, deadline
	if end, ok := ctx.Deadline(); ok && end.Before(b.deadline) {
		b.deadline = end
	}
}

// Deadline implements [context.Context].
func (b *Bounded) Deadline() (time.Time, bool) { return b.deadline, true }

// Value implements [context.Context].
func (b *Bounded) Value(key any) any { return b.values.Value(key) }

// Done implements [context.Context].
func (b *Bounded) Done() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.done == nil {
		if b.done = make(chan struct{}); b.err != nil {
			close(b.done)
		}
	}
	return b.done
}

// Err implements [context.Context].
func (b *Bounded) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// Follow makes b end with ctx, or at its deadline. Call the returned function after the command has ended.
func (b *Bounded) Follow(ctx context.Context) (cancel func()) {
	ctx, stop := context.WithDeadline(ctx, b.deadline)
	prevent := context.AfterFunc(ctx, func() { b.end(ctx.Err()) })
	return func() {
		prevent()
		stop()
		b.Cancel()
	}
}

// Cancel cancels b after the command has ended.
func (b *Bounded) Cancel() { b.end(context.Canceled) }

func (b *Bounded) end(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		if b.err = err; b.done != nil {
			close(b.done)
		}
	}
}
