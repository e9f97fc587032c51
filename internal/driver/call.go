package driver

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/driver/aside"
	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A ClientCall is a command that a [Sender] has started.
type ClientCall struct {
	Outgoing
	Context Context
	Began   time.Time
	Timeout time.Duration // [aside.Forever] if there is none
	Awaits  time.Duration // how long the caller still waits for the library; valid in [Context.OnGivenUp]

	sender    *Sender
	goroutine aside.Goroutine
	forget    func() // the result of State.abandon
	overdue   bool   // Sender.Overdue was called
	leftQueue bool   // the queue limit has passed
	resent    bool   // stands among the other flags, so that the struct has only 256 bytes

	phase atomic.Int32

	reply any // written by the goroutine, like err and resent
	err   error
}

const (
	// overdueAfter is the time before [Sender.Overdue] is called.
	overdueAfter = 150 * time.Millisecond

	// returnsWithin is how long a client needs to return a cancelled command that has no connection.
	returnsWithin = 2 * time.Millisecond
)

// Left returns how much of the timeout is left.
func (c *ClientCall) Left() time.Duration { return c.Timeout - time.Since(c.Began) }

// Connected records that the command has left the client's queue with a connection, or with the right to open one. The
// queue limit then no longer cancels the command, because some clients would close that connection. A driver calls Connected
// from within [Sender.Send] if it can tell, and may do so for each attempt.
func (c *ClientCall) Connected() {
	if c.phase.CompareAndSwap(queued, connected) {
		c.sender.Usage.add(1)
	}
}

// The phases of a [ClientCall].
const (
	queued    int32 = iota // the command is not known to have a connection
	connected              // see ClientCall.Connected
	returned               // a late call of Connected has no effect
)

// finish waits for the command, and returns the results of Do.
func (c *ClientCall) finish(ctx context.Context) (reply any, resent bool, err error) {
	for !c.goroutine.Returned() {
		if ctx.Err() != nil || c.Left() <= 0 {
			return c.giveUp(ctx)
		}
		untilOverdue := c.reportIfOverdue(ctx)
		untilQueueLimit := c.leaveQueueIfDue(ctx)
		c.goroutine.WaitFor(ctx, min(c.Left(), untilOverdue, untilQueueLimit))
	}
	return c.result(ctx)
}

// promptFor returns how long a reply counts as prompt.
func (c *ClientCall) promptFor() time.Duration {
	if c.sender.Overdue == nil {
		return c.Timeout
	}
	return min(overdueAfter, c.Timeout)
}

// reportIfOverdue calls [Sender.Overdue] if that is due, or else returns the time until then.
func (c *ClientCall) reportIfOverdue(ctx context.Context) time.Duration {
	if c.overdue || c.sender.Overdue == nil {
		return aside.Forever
	}
	if left := c.promptFor() - time.Since(c.Began); left > 0 {
		return left
	}
	c.overdue = true
	c.sender.Overdue(ctx)
	return aside.Forever
}

// leaveQueueIfDue applies [scope.WithQueueLimit] if that is due, or else returns the time until then.
func (c *ClientCall) leaveQueueIfDue(ctx context.Context) time.Duration {
	limit, ok := scope.QueueLimit(ctx)
	if !ok || !c.sender.Pooled || c.phase.Load() != queued {
		return aside.Forever
	}
	if left := limit - time.Since(c.Began); left > 0 {
		return left
	}
	c.leftQueue = true
	c.Context.leaveQueue()
	return aside.Forever
}

// giveUp leaves the command to the client library. If the command is awaited or overtaken, giveUp first waits for the library.
func (c *ClientCall) giveUp(ctx context.Context) (reply any, resent bool, err error) {
	if scope.IsAwaited(ctx) {
		c.Awaits = scope.AwaitLimit - time.Since(c.Began)
		c.Context.giveUp(context.Canceled)
		c.goroutine.Await(c.Awaits)
	} else if replyWait, ok := scope.Overtaken(ctx); ok {
		c.awaitLastAttempt(min(replyWait, c.Left()))
	}
	err = c.GiveUp(EndError(ctx, c.Timeout))
	c.Context.giveUp(cmp.Or(ctx.Err(), context.DeadlineExceeded))
	if errors.Is(err, pool.ErrNotSent) {
		return nil, false, err
	}
	if c.sender.Pooled && RoleOf(c.Args) == role.Acquires { // an acquire that the client returns unsent needs no release
		c.goroutine.Await(returnsWithin)
	}
	c.forget = c.sender.abandon(c.Args)
	if c.goroutine.Abandon() {
		return nil, false, err
	}
	c.forget()
	return c.result(ctx)
}

// awaitLastAttempt prevents further attempts of the command, and waits up to limit for an attempt that is under way.
func (c *ClientCall) awaitLastAttempt(limit time.Duration) {
	c.withdraw()
	c.Awaits = limit
	if c.sender.CancelCloses {
		c.Context.stopAttempts(context.Canceled, limit)
	}
	c.Context.giveUp(context.Canceled)
	c.goroutine.Await(limit)
}

// result returns the results of Do for a command that has returned.
func (c *ClientCall) result(ctx context.Context) (reply any, resent bool, err error) {
	switch {
	case c.err == nil:
		return c.reply, c.resent, nil
	case errors.As(c.err, new(*pool.ServerError)):
		err = c.err
	case Ended(ctx), c.Left() <= 0:
		err = Because(c.err, EndError(ctx, c.Timeout))
	case c.leftQueue && reworded.Cancelled(c.err):
		err = Because(c.err, scope.ErrLeftQueue)
	default:
		err = OwnTimeout(c.err)
	}
	return nil, c.resent, err
}
