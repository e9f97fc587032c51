package rueidis

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/scope"
)

// Like rueidis, the client returns a cancelled command at once. The server answers after the given stall.
func TestAwaitedCommandIsNotCancelled(t *testing.T) {
	for stall, want := range map[time.Duration]time.Duration{9 * time.Second: 9 * time.Second, time.Hour: scope.AwaitLimit} {
		synctest.Test(t, func(t *testing.T) {
			node := NewNode(Client{Do: func(ctx context.Context, _ []any, _ bool) (any, error) {
				select {
				case <-ctx.Done():
					return nil, ctx.Err()
				case <-time.After(stall):
					return int64(1), nil
				}
			}})
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			start := time.Now()
			node.Commander().Do(scope.Awaited(ctx), scope.AwaitLimit, "DEL", "name")
			if got := time.Since(start); got != want {
				t.Errorf("in a stall of %v: Do has returned after %v, want %v", stall, got, want)
			}
		})
	}
}
