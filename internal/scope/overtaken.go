package scope

import (
	"context"
	"sync/atomic"
	"time"
)

// Hedging is the parent context for the attempts of a hedged request. Like the result of context.WithoutCancel, it has the values of
// another context, and never ends.
//
// An overtaken attempt of an acquire must not be sent any more, because it could set the key after the release of the lock. Its
// context is therefore cancelled, which stops the retries of a driver. But if the attempt is already on its way, only its reply
// shows whether it has set the key. Hedging tells a driver how long that reply is still useful.
type Hedging struct {
	Values context.Context

	replyBy atomic.Pointer[time.Time] // nil until Overtake
}

type hedgingKey struct{}

// Overtake records that one attempt of an acquire has the answer. The caller then cancels the other attempts.
func (c *Hedging) Overtake(replyWait time.Duration) {
	replyBy := time.Now().Add(replyWait)
	c.replyBy.Store(&replyBy)
}

// Deadline implements [context.Context].
func (*Hedging) Deadline() (time.Time, bool) { return time.Time{}, false }

// Done implements [context.Context].
func (*Hedging) Done() <-chan struct{} { return nil }

// Err implements [context.Context].
func (*Hedging) Err() error { return nil }

// Value implements [context.Context].
func (c *Hedging) Value(key any) any {
	if key == (hedgingKey{}) {
		return c
	}
	return c.Values.Value(key)
}

// Overtaken reports whether ctx was cancelled after [Hedging.Overtake]. If so, it returns how long the driver should keep
// waiting for the reply to a command that it has already sent.
func Overtaken(ctx context.Context) (replyWait time.Duration, ok bool) {
	if ctx.Err() == nil {
		return 0, false
	}
	c, ok := ctx.Value(hedgingKey{}).(*Hedging)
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
