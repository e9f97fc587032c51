package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// cancelledContext returns a cancelled context, and the cause of the cancellation.
func cancelledContext() (context.Context, error) {
	cause := errors.New("the caller has disconnected")
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(cause)
	return ctx, cause
}

func TestCancelledContext(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout, redlatch.WithValue("value"))
		ctx, cause := cancelledContext()
		for name, call := range map[string]func(context.Context) error{
			"Lock": m.Lock, "TryLock": m.TryLock, "Extend": m.Extend,
		} {
			wantErrorIs(t, name, call(ctx), context.Canceled, cause)
		}
		wantNothingSent(t, nodes)
	})
}

func TestUnlockWithCancelledContext(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, m, nodes)
		ctx, cause := cancelledContext()
		if err := m.Unlock(ctx); err != nil { // Unlock can succeed if a quorum answers before it checks ctx
			wantErrorIs(t, "Unlock", err, context.Canceled, cause, redlatch.ErrNotReleased)
		}
		nothingLeftForGood(t, nodes)
	})
}

func TestLockCancelledWhileWaiting(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		all(t, nodes, command("SET", "lock", "another's"))
		for _, delay := range []time.Duration{0, time.Hour} { // cancel ctx during or between attempts
			ctx, cancel := context.WithCancel(context.Background())
			waits := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
				if e.Kind == redlatch.Waiting {
					time.AfterFunc(20*time.Millisecond, cancel)
				}
			})
			err := locker(t, nodes).NewMutex("lock", longTimeout, waits, locktest.WithRetryDelay(delay)).Lock(ctx)
			wantErrorIs(t, "Lock", err, context.Canceled, redlatch.ErrTaken)
		}
		held(t, nodes, "lock", "another's")
	})
}

// If the context of Lock is cancelled, Lock either acquires the lock or leaves no key on the servers. The test cancels
// the context at various times.
func TestLockCancelledAtAnyTime(t *testing.T) {
	onNodesOf(t, oldestAndNewest, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		for i := range 100 {
			m := l.NewMutex("lock", mediumTimeout)
			ctx, cancel := context.WithCancel(context.Background())
			go func() {
				time.Sleep(time.Duration(i) * 10 * time.Microsecond) // varies when ctx is cancelled relative to Lock
				cancel()
			}()
			if err := m.Lock(ctx); err == nil {
				unlock(t, m)
			} else if !errors.Is(err, context.Canceled) {
				t.Fatalf("got %v, want context.Canceled", err)
			}
			cancel()
			nothingLeft(t, nodes)
		}
	})
}

// wantErrorIs checks that err matches all targets.
func wantErrorIs(t *testing.T, call string, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Errorf("%s: %v does not match %q", call, err, target)
		}
	}
}

func wantNothingSent(t *testing.T, nodes []*servers.Server) {
	t.Helper()
	for i, s := range nodes {
		if sent := commands(t, s); len(sent) != 0 {
			t.Errorf("node #%d has received the commands %v, want none", i, sent)
		}
	}
}
