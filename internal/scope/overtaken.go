package scope

import (
	"context"
	"sync/atomic"
	"time"
)

// Copies is the parent context for the copies of one request. Like the result of context.WithoutCancel, it has the values of
// another context, and never ends.
//
// An overtaken copy of an acquire must not be sent any more, because it could set the key after the release of the lock. Its
// context is therefore cancelled, which stops the retries of a driver. But if the copy is already on its way, only its reply
// shows whether it has set the key. Copies tells a driver how long that reply is still useful.
type Copies struct {
	Values context.Context

	replyBy atomic.Pointer[time.Time] // nil until Overtake
}

type copiesKey struct{}

// Overtake records that one copy of an acquire has the answer. The caller then cancels the other copies.
func (c *Copies) Overtake(replyWait time.Duration) {
	replyBy := time.Now().Add(replyWait)
	c.replyBy.Store(&replyBy)
}

// Deadline implements [context.Context].
func (*Copies) Deadline() (time.Time, bool) { return time.Time{}, false }

// Done implements [context.Context].
func (*Copies) Done() <-chan struct{} { return nil }

// Err implements [context.Context].
func (*Copies) Err() error { return nil }

// Value implements [context.Context].
func (c *Copies) Value(key any) any {
	if key == (copiesKey{}) {
		return c
	}
	return c.Values.Value(key)
}

// Overtaken reports whether ctx was cancelled after [Copies.Overtake]. If so, it returns how long the driver should keep
// waiting for the reply to a command that it has already sent.
func Overtaken(ctx context.Context) (replyWait time.Duration, ok bool) {
	if ctx.Err() == nil {
		return 0, false
	}
	c, ok := ctx.Value(copiesKey{}).(*Copies)
	if !ok || c.replyBy.Load() == nil {
		return 0, false
	}
	return max(time.Until(*c.replyBy.Load()), 0), true
}

// AwaitReply receives from reply after ctx has ended, for as long as [Overtaken] allows. It reports whether a reply has arrived.
func AwaitReply[Reply any](ctx context.Context, reply <-chan Reply) (r Reply, ok bool) {
	wait, _ := Overtaken(ctx)
	if wait == 0 {
		return r, false
	}
	select {
	case r = <-reply:
		return r, true
	case <-time.After(wait):
		return r, false
	}
}
