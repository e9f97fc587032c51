package driver

import (
	"context"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/scope"
)

// A Context is the context of one command. It has the values of the caller's context, and the earlier of the caller's
// deadline and the command's timeout. It needs no timer, because the goroutine that waits for the command ends it.
type Context struct {
	values   context.Context
	deadline time.Time // zero if there is none

	mu        sync.Mutex
	done      chan struct{} // nil until Done is called; guarded by mu
	err       error         // guarded by mu
	over      bool          // the command has returned, or its caller has given up; guarded by mu
	onGivenUp func()        // guarded by mu
}

// init must be called before all other methods. A zero deadline means no deadline.
func (c *Context) init(caller context.Context, deadline time.Time) {
	c.values, c.deadline = caller, deadline
	if end, ok := caller.Deadline(); ok && (deadline.IsZero() || end.Before(deadline)) {
		c.deadline = end
	}
}

// Deadline implements [context.Context].
func (c *Context) Deadline() (time.Time, bool) { return c.deadline, !c.deadline.IsZero() }

// Value implements [context.Context].
func (c *Context) Value(key any) any { return c.values.Value(key) }

// Done implements [context.Context].
func (c *Context) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil {
		c.done = make(chan struct{})
		if c.err != nil {
			close(c.done)
		}
	}
	return c.done
}

// Err implements [context.Context].
func (c *Context) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// OnGivenUp calls f if the caller gives up before the command has returned. It replaces an earlier function. The function
// must not block.
func (c *Context) OnGivenUp(f func()) {
	c.mu.Lock()
	ended := c.over
	c.onGivenUp = f
	c.mu.Unlock()
	if ended {
		f()
	}
}

// giveUp ends the context of a command that is under way.
func (c *Context) giveUp(err error) {
	if f := c.end(err); f != nil {
		f()
	}
}

// end ends the context, and returns the function of OnGivenUp. Later calls do nothing, and return nil.
func (c *Context) end(err error) func() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over {
		return nil
	}
	c.over = true
	c.cancel(err)
	return c.onGivenUp
}

// leaveQueue cancels the context although the caller keeps waiting. Go-redis and redigo then stop waiting for a connection,
// but finish the attempt of a command that has one. Go-redis v8 would close that connection: see [ClientCall.Connected].
// A deadline would look like a failing server to a circuit breaker.
func (c *Context) leaveQueue() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancel(context.Canceled)
}

// stopAttempts cancels the context for further attempts of the command at once, but for an attempt that is under way only
// after replyWait. That works because a client calls Done again before each attempt. The earlier callers keep an open channel,
// so a context that was derived from c also ends only after replyWait.
func (c *Context) stopAttempts(err error, replyWait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if earlier := c.done; earlier != nil && c.err == nil && replyWait > 0 {
		c.done = nil
		time.AfterFunc(replyWait, func() { close(earlier) })
	}
	c.cancel(err)
}

// KeepingReply returns a context like ctx, for a client that drops the reply of a cancelled command. An overtaken acquire can
// then still receive its reply. The caller must call stop when the command has returned.
func KeepingReply(ctx context.Context) (_ context.Context, stop func() bool) {
	c := &Context{err: ctx.Err()}
	c.init(ctx, time.Time{})
	return c, context.AfterFunc(ctx, func() {
		replyWait, _ := scope.Overtaken(ctx)
		c.stopAttempts(ctx.Err(), replyWait)
	})
}

// cancel sets the error, unless the context already has one. The caller holds mu.
func (c *Context) cancel(err error) {
	if c.err != nil {
		return
	}
	c.err = err
	if c.done != nil {
		close(c.done)
	}
}
