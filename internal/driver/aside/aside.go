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
// allocations. The zero value is ready for one call of Spawn. One goroutine at a time may use a Goroutine.
type Goroutine struct {
	task   Task
	bell   *bell // rings once when the task has returned
	state  atomic.Int32
	waited bool // the timer of an earlier wait may still ring the bell
}

// The states of a Goroutine.
const (
	running int32 = iota
	returned
	abandoned
)

// Spawn starts the task at the time now.
func (g *Goroutine) Spawn(now time.Time, task Task) {
	g.task, g.bell = task, takeBell(now)
	go g.runAndRing()
}

// runAndRing runs the task, and wakes the caller unless it has stopped waiting.
func (g *Goroutine) runAndRing() {
	stack.Reserve()
	g.task.Run()
	if g.state.CompareAndSwap(running, returned) {
		g.bell.ring()
	} else {
		g.task.Late()
	}
}

// WaitFor waits until the task has returned, ctx is done, or the duration d has passed. It reports whether the task has
// returned. Any wait but the first can end early.
func (g *Goroutine) WaitFor(ctx context.Context, d time.Duration) bool {
	if g.waited && g.Returned() {
		return true
	}
	b, rung := g.bell, true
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
	if b.timer.Stop() && rung && !g.waited { // so the task has rung, and no later wait uses the bell
		b.putBack()
	}
	g.waited = true
	return g.Returned()
}

// Await waits until the task has returned, or the duration d has passed.
func (g *Goroutine) Await(d time.Duration) {
	for end := time.Now().Add(d); d > 0 && !g.WaitFor(context.Background(), d); {
		d = time.Until(end)
	}
}

// Abandon records that the caller has stopped waiting. It returns false if the task has already returned.
func (g *Goroutine) Abandon() bool { return g.state.CompareAndSwap(running, abandoned) }

// Returned reports whether the task has returned.
func (g *Goroutine) Returned() bool { return g.state.Load() == returned }
