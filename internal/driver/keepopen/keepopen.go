// Package keepopen lets a driver keep a subscription open while no goroutine waits, so that the next wait needs no new
// connection. The permission travels in the context of Listen, and thus passes through the wrappers of a pool.
//
// Invariant: without a permission, a subscription ends with its last wait. A pool in memory gives none, because a
// program cannot close such a pool.
package keepopen

import "context"

type key struct{}

// With returns a context with which [While] calls the function allow.
func With(ctx context.Context, allow func(open func() bool)) context.Context {
	return context.WithValue(ctx, key{}, allow)
}

// While lets the current call of Listen continue without a waiting goroutine, as long as the function open returns true.
// That function must not block. It replaces the function of an earlier call.
func While(ctx context.Context, open func() bool) {
	if allow, ok := ctx.Value(key{}).(func(func() bool)); ok {
		allow(open)
	}
}

// Allow is like [While] for a client that breaks its subscriptions when it is closed.
func Allow(ctx context.Context) { While(ctx, func() bool { return true }) }
