// Package aside runs calls in separate goroutines, so that the caller returns in time even if a
// call hangs.
package aside

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/stack"
)

// Forever is the longest duration for [Goroutine.WaitFor].
const Forever time.Duration = math.MaxInt64

// A Task is the work of a [Goroutine].
type Task interface {
	Run()

	// Late is called after Run if the caller has abandoned the task.
	Late()
}

// A Goroutine runs a Task in a separate goroutine. It is [Run] in separate steps, for a caller that embeds it to save
// allocations. The zero value is ready for one call of Start. One goroutine at a time may use a Goroutine.
type Goroutine struct {
	task   Task
	state  atomic.Int32
	bell   *bell // rings once when the task has returned
	waited bool  // the timer of an earlier wait may still ring the bell
}

// The states of a Goroutine.
const (
	running int32 = iota
	returned
	abandoned
)

// Start starts the task at the time now.
func (c *Goroutine) Start(now time.Time, task Task) {
	c.task, c.bell = task, takeBell(now)
	go c.run()
}

func (c *Goroutine) run() {
	stack.Reserve()
	c.task.Run()
	if c.state.CompareAndSwap(running, returned) {
		c.bell.ring()
	} else {
		c.task.Late()
	}
}

// WaitFor waits until the task has returned, ctx is done, or the duration d has passed. It reports whether the task has
// returned. Any wait but the first can end early.
func (c *Goroutine) WaitFor(ctx context.Context, d time.Duration) bool {
	if c.waited && c.Returned() {
		return true
	}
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
	if b.timer.Stop() && rung && !c.waited { // so the task has rung, and no later wait uses the bell
		b.putBack()
	}
	c.waited = true
	return c.Returned()
}

// Await waits until the task has returned, or the duration d has passed.
func (c *Goroutine) Await(d time.Duration) {
	for end := time.Now().Add(d); d > 0 && !c.WaitFor(context.Background(), d); {
		d = time.Until(end)
	}
}

// Abandon records that the caller has stopped waiting. It returns false if the task has already returned.
func (c *Goroutine) Abandon() bool { return c.state.CompareAndSwap(running, abandoned) }

// Returned reports whether the task has returned.
func (c *Goroutine) Returned() bool { return c.state.Load() == returned }
