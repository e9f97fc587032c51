package sim

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/traits"
)

// Traits implements [traits.Pool]. In half of the scenarios, a bounded link imitates a driver with a [protocol.Starter].
func (l *link) Traits() traits.Traits {
	t := traits.Traits{HasQueue: l.connections != nil, Waits: l.connections != nil, Multiplexes: l.connections == nil}
	if l.Bounded() && l.world.s.seed%2 == 1 {
		t.Starter = l
	}
	return t
}

// StartWithRecovery imitates [protocol.Redis.Start].
func (l *link) StartWithRecovery(ctx context.Context, req protocol.Request, wait time.Duration) (protocol.Answer, func(context.Context) (protocol.Answer, error)) {
	parent := &scope.Hedging{Values: ctx}
	own, cancel := context.WithCancel(parent)
	if end, ok := ctx.Deadline(); ok {
		cancel()
		own, cancel = context.WithDeadline(parent, end)
	}
	var a protocol.Answer
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		a, err = l.Ask(own, req)
	}()
	timer := time.NewTimer(wait / 2)
	defer timer.Stop()
	select {
	case <-done:
		if err == nil && !a.Resent {
			return a, nil
		}
	case <-ctx.Done():
	case <-timer.C:
	}
	return protocol.Answer{}, func(ctx context.Context) (protocol.Answer, error) {
		defer context.AfterFunc(ctx, func() {
			if wait, ok := scope.Overtaken(ctx); ok {
				parent.Overtake(wait)
			}
			cancel()
		})()
		<-done
		return a, err
	}
}
