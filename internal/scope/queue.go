package scope

import (
	"context"
	"fmt"
	"time"
)

// ErrLeftQueue is returned by a driver, possibly wrapped, if the client has given up a command because of [WithQueueLimit].
// The command may have been sent, unless the error says otherwise.
var ErrLeftQueue = fmt.Errorf("the client had no free connection: %w", context.Canceled)

type queueLimitKey struct{}

// WithQueueLimit returns the context for commands that wait for a connection of the client for at most the given time. With
// most clients, a command that has a connection by then keeps waiting for its reply.
func WithQueueLimit(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, queueLimitKey{}, limit)
}

// QueueLimit returns the limit of [WithQueueLimit], if ctx has one.
func QueueLimit(ctx context.Context) (limit time.Duration, ok bool) {
	limit, ok = ctx.Value(queueLimitKey{}).(time.Duration)
	return limit, ok
}
