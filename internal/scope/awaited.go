package scope

import (
	"context"
	"time"
)

// AwaitLimit is how long a command is awaited, in case the client has no timeouts.
//
// Exclusion: a release of a recurring value that arrives even later can delete the key of the next lock with that value.
const AwaitLimit = 30 * time.Second

// Awaited returns the context for commands that must not stay with the client after their request has returned. If the
// context or the timeout of such a command ends, a driver passes that on to the client, and still waits for the client.
func Awaited(ctx context.Context) context.Context { return &awaited{ctx} }

// NotAwaited undoes [Awaited].
func NotAwaited(ctx context.Context) context.Context {
	return context.WithValue(ctx, awaitedKey{}, nil)
}

// IsAwaited reports whether ctx is derived from a result of [Awaited].
func IsAwaited(ctx context.Context) bool { return ctx.Value(awaitedKey{}) != nil }

type awaitedKey struct{}

type awaited struct{ context.Context }

func (a *awaited) Value(key any) any {
	switch key {
	case awaitedKey{}:
		return a
	case parentKey: // a derived context can outlast the CallContext, and could then never unregister from the caller's context
		return nil
	}
	return a.Context.Value(key)
}
