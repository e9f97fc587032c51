package rueidis

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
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

// If a ping has no answer, rueidis fails all commands on that connection with the error of the ping.
func TestTryOutlastsADroppedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dropped atomic.Bool
		locker := redlatch.New(NewNode(Client{ID: new(int), Do: func(context.Context, []any, bool) (any, error) {
			if !dropped.Swap(true) {
				return nil, os.ErrDeadlineExceeded
			}
			return []any{int64(1), int64(0), ""}, nil // the second copy is a script
		}}))
		if err := locker.NewMutex("name").TryLock(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute) // the background work ends
	})
}
