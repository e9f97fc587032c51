package scope

import (
	"cmp"
	"context"
	"time"
)

// Linger returns a context with the values of ctx that ends some time after ctx, and with the same error. That time is
// the result of delay, which is called when ctx ends. The context has no deadline.
func Linger(ctx context.Context, delay func() time.Duration) (context.Context, Lingerer) {
	if ctx.Done() == nil {
		return ctx, Lingerer{}
	}
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx))
	end := func() {
		if d := delay(); d > 0 {
			timer := time.AfterFunc(d, cancel)
			context.AfterFunc(inner, func() { timer.Stop() })
		} else {
			cancel()
		}
	}
	if ctx.Err() != nil {
		end()
		return &lingering{inner, ctx}, Lingerer{cancel: cancel}
	}
	return &lingering{inner, ctx}, Lingerer{cancel: cancel, unwatch: context.AfterFunc(ctx, end)}
}

// A Lingerer frees the resources of [Linger]. Unlike a closure, it needs no allocation. The zero value does nothing.
type Lingerer struct {
	cancel  context.CancelFunc
	unwatch func() bool
}

// Stop ends the context.
func (l Lingerer) Stop() {
	if l.unwatch != nil {
		l.unwatch()
	}
	if l.cancel != nil {
		l.cancel()
	}
}

type lingering struct {
	context.Context
	parent context.Context
}

func (l *lingering) Err() error {
	if err := l.Context.Err(); err != nil {
		return cmp.Or(l.parent.Err(), err)
	}
	return nil
}
