package locking

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestCancelledContext(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout, redlatch.WithValue("value"))
		ctx, cause := suite.CancelledContext()
		for name, call := range map[string]func(context.Context) error{
			"Lock": m.Lock, "TryLock": m.TryLock, "Extend": m.Extend,
		} {
			expect.ErrorIs(t, name, call(ctx), context.Canceled, cause)
		}
		expect.NothingSent(t, nodes)
	})
}

func TestUnlockWithCancelledContext(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		ctx, cause := suite.CancelledContext()
		if err := m.Unlock(ctx); err != nil { // Unlock can succeed if a quorum answers before it checks ctx
			expect.ErrorIs(t, "Unlock", err, context.Canceled, cause, redlatch.ErrNotReleased)
		}
		expect.NothingLeftForGood(t, nodes)
	})
}

func TestLockCancelledWhileWaiting(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		holder := owner.NewSource("another").Next() // beside other values, the drop-in would not join the queue
		admin.All(t, nodes, admin.Command("SET", "lock", holder, "EX", 3600))
		for _, options := range [][]redlatch.Option{
			nil, // ctx ends between two attempts
			{locktest.WithTries(math.MaxInt), locktest.WithRetryDelay(0)}, // ctx ends during an attempt
		} {
			ctx, cancel := context.WithCancel(context.Background())
			waits := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.Waiting {
					time.AfterFunc(20*time.Millisecond, cancel)
				}
			})
			err := app.Locker(t, nodes).With(options...).NewMutex("lock", app.LongTimeout, waits).Lock(ctx)
			expect.ErrorIs(t, "Lock", err, context.Canceled, redlatch.ErrTaken)
		}
		expect.Held(t, nodes, "lock", holder)
	})
}

// If the context of Lock is cancelled, Lock either acquires the lock or leaves no key on the servers. The test cancels
// the context at various times.
func TestLockCancelledAtAnyTime(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		for i := range 100 {
			m := l.NewMutex("lock", app.MediumTimeout)
			ctx, cancel := context.WithCancel(context.Background())
			go func() {
				time.Sleep(time.Duration(i) * 10 * time.Microsecond) // varies when ctx is cancelled relative to Lock
				cancel()
			}()
			if err := m.Lock(ctx); err == nil {
				app.Unlock(t, m)
			} else if !errors.Is(err, context.Canceled) {
				t.Fatalf("got %v, want context.Canceled", err)
			}
			cancel()
			expect.NothingLeft(t, nodes)
		}
	})
}
