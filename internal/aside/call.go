package aside

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/stack"
)

// A Task is the work of a [Call].
type Task interface {
	Run()

	// Late is called after Run if the caller has stopped waiting.
	Late()
}

// A Call runs a Task in a separate goroutine. It is [Run] in separate steps, for a caller that embeds it to save
// allocations. The zero value is ready for one call of Start or TryStart. One goroutine at a time may use a Call.
type Call struct {
	group   *Group
	returns uint64 // the result of group.enter
	task    Task
	state   atomic.Int32
	bell    *bell // rings once when the task has returned
}

// The states of a Call.
const (
	running int32 = iota
	returned
	abandoned
)

// Start starts the task once fewer calls of g are overdue than the limit allows. If ctx is done first, Start returns
// [ErrFull].
func (c *Call) Start(ctx context.Context, g *Group, limit int, task Task) error {
	returns, err := g.enter(ctx, limit)
	if err == nil {
		c.start(g, returns, task, &bell{rung: make(chan struct{}, 1)})
	}
	return err
}

// TryStart starts the task at the time now, or returns false if [Max] calls of g are overdue.
func (c *Call) TryStart(now time.Time, g *Group, task Task) bool {
	returns, ok := g.tryEnter(Max)
	if ok {
		c.start(g, returns, task, takeBell(now))
	}
	return ok
}

func (c *Call) start(g *Group, returns uint64, task Task, b *bell) {
	c.group, c.returns, c.task, c.bell = g, returns, task, b
	go c.run()
}

func (c *Call) run() {
	stack.Reserve()
	c.task.Run()
	c.group.leave()
	if c.state.CompareAndSwap(running, returned) {
		c.bell.ring()
	} else {
		c.task.Late()
	}
}

// WaitFor waits until the task has returned, ctx is done, or the duration d has passed. It reports whether the task has
// returned. The caller can then still call Wait.
func (c *Call) WaitFor(ctx context.Context, d time.Duration) bool {
	b, rung := c.bell, true
	b.ringAfter(d)
	if done := ctx.Done(); done == nil {
		<-b.rung
	} else {
		select {
		case <-b.rung:
		case <-done:
			rung = false
		}
	}
	if b.timer.Stop() && rung { // so the task has rung, and Wait will not use the bell
		b.putBack()
	}
	return c.state.Load() == returned
}

// Wait returns nil when the task has returned. If ctx is done first, Wait abandons the task and returns ctx.Err. See
// [Run] for the second argument.
func (c *Call) Wait(ctx context.Context, extraWait func() time.Duration) error {
	if returnsBefore(c, ctx.Done()) {
		return nil
	}
	if extraWait != nil && ctx.Err() == context.DeadlineExceeded {
		returnsBefore(c, time.After(extraWait()))
	}
	switch {
	case !c.state.CompareAndSwap(running, abandoned):
		return nil // the result has arrived just in time
	case ctx.Err() == context.Canceled:
		g, returns := c.group, c.returns
		time.AfterFunc(grace, func() { g.count(returns) })
	default:
		c.group.count(c.returns)
	}
	return ctx.Err()
}

// returnsBefore waits for the task of c. It returns false if the channel delivers a value first.
func returnsBefore[T any](c *Call, end <-chan T) bool {
	for c.state.Load() != returned {
		select {
		case <-c.bell.rung:
		case <-end:
			return false
		}
	}
	return true
}
