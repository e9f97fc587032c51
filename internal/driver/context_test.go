package driver

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/scope"
)

// A cancellation stops the next attempt at once. Only an overtaken attempt that is under way keeps waiting for its reply.
func TestKeepingReply(t *testing.T) {
	for overtaken, want := range map[bool]time.Duration{false: 0, true: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			copies := &scope.Hedging{Values: t.Context()}
			parent, cancel := context.WithCancel(copies)
			ctx, stop := KeepingReply(parent)
			defer stop()
			start, underWay := time.Now(), ctx.Done()
			if overtaken {
				copies.Overtake(time.Second)
			}
			cancel()
			synctest.Wait()
			<-ctx.Done()
			if took := time.Since(start); took != 0 || ctx.Err() != context.Canceled {
				t.Errorf("the next attempt: got %v after %v, want a cancellation at once", ctx.Err(), took)
			}
			<-underWay
			if took := time.Since(start); took != want {
				t.Errorf("the attempt under way has ended after %v, want %v", took, want)
			}
		})
	}
}
