package line_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// More calls want the lock than it can serve, and most of them give up. The lock must not stay reserved for such calls.
func TestLockIsUsedWhileManyCallsGiveUp(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		const length, hold, deadline = 2 * time.Second, 5 * time.Millisecond, 100 * time.Millisecond
		w.Faulty[0].Delay(time.Millisecond, time.Millisecond)
		lockers, end := []*redlatch.Locker{redlatch.New(w.Pools(0)...), redlatch.New(w.Pools(0)...)}, time.Now().Add(length)
		var turns atomic.Int64
		var callers sync.WaitGroup
		for i := range 64 {
			time.Sleep(deadline / 64)
			callers.Go(func() {
				for time.Now().Before(end) {
					ctx, cancel := context.WithTimeout(w.Context(), deadline)
					lockers[i%2].Do(ctx, locktest.Name, func(context.Context) error {
						turns.Add(1)
						time.Sleep(hold)
						return nil
					})
					cancel()
				}
			})
		}
		callers.Wait()
		for _, l := range lockers {
			w.Must(l.Close(w.Context()))
		}
		if got, want := turns.Load(), int64(35); got < want { // 13 if the calls leave the queue one at a time
			w.Errorf("got %d turns, want at least %d", got, want)
		}
	})
}
