package faults

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

func TestLockContextOnOneNodePaused(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		for _, connections := range []string{"new", "open"} { // the first Lock has to open a connection
			admin.WhilePaused(t, nodes[0], func() {
				err := l.NewMutex("lock", app.MediumTimeout).Lock(suite.ShortContext(t))
				expect.ErrorIs(t, connections, err, context.DeadlineExceeded)
			})
			expect.NothingLeftForGood(t, nodes)
			m := l.NewMutex("lock", app.MediumTimeout)
			app.Lock(t, m)
			app.Unlock(t, m)
		}
	})
}

func TestUnlockContextOnOneNodePaused(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.MediumTimeout)
		app.Lock(t, m)
		admin.WhilePaused(t, nodes[0], func() {
			expect.ErrorIs(t, "Unlock", m.Unlock(suite.ShortContext(t)), context.DeadlineExceeded, redlatch.ErrNotReleased)
		})
		expect.NothingLeftForGood(t, nodes)
	})
}

func TestExtendContextOnOneNodePaused(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.MediumTimeout)
		app.Lock(t, m)
		until := m.Until()
		admin.WhilePaused(t, nodes[0], func() {
			expect.ErrorIs(t, "Extend", m.Extend(suite.ShortContext(t)), context.DeadlineExceeded)
		})
		if !m.Until().Equal(until) {
			t.Error("a failed Extend has changed Until")
		}
		app.Extend(t, m)
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
	})
}

// Calls return after the node timeout even if their context is not cancelled.
func TestCallsOnOneNodePaused(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		holder := l.NewMutex("held", app.ShortTimeout)
		app.Lock(t, holder)
		admin.WhilePaused(t, nodes[0], func() {
			wantNoAnswer(t, "Lock", l.NewMutex("lock", app.ShortTimeout, redlatch.WithMaxWait(time.Millisecond)).Lock(t.Context()), redlatch.ErrNoQuorum)
			wantNoAnswer(t, "Valid", locktest.Valid(holder), redlatch.ErrNoQuorum)
			wantNoAnswer(t, "Extend", holder.Extend(t.Context()), redlatch.ErrNoQuorum)
			wantNoAnswer(t, "Unlock", holder.Unlock(t.Context()), redlatch.ErrNotReleased)
		})
		expect.NothingLeftForGood(t, nodes)
	})
}

// wantNoAnswer checks that err matches the target. It also checks that err reports pool.ErrNoAnswer for the only node.
func wantNoAnswer(t *testing.T, call string, err, target error) {
	t.Helper()
	expect.ErrorIs(t, call, err, target)
	var failure *redlatch.NodeError
	if !errors.As(err, &failure) || failure.Node != 0 || !errors.Is(failure, pool.ErrNoAnswer) {
		t.Errorf("%s: got %v, want an error because node #0 has not answered", call, err)
	}
}

// The context of Lock is cancelled before enough nodes have answered to decide the attempt. At this time, some nodes
// have granted the lock, another client has the lock on one node, and the remaining nodes hang. Lock deletes its own
// keys, and does not change the key of the other client.
func TestLockCancelledWithMinorityPaused(t *testing.T) {
	suite.OnNodes(t, suite.UnlessShort(suite.ThreeAndFive, 3), func(t *testing.T, nodes []*servers.Server) {
		few := len(nodes) / 2
		free, taken, hung := nodes[:few], nodes[few], nodes[few+1:]
		admin.Do(t, taken, "SET", "lock", "another's", "EX", 3600)
		admin.All(t, hung, admin.Paused.Begin)

		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- app.Locker(t, nodes).NewMutex("lock", app.LongTimeout).Lock(ctx) }()
		expect.Eventually(t, "the key on the nodes where the lock was free", func() bool { return admin.KeyCount(free...) == few })
		cancel()
		expect.ErrorIs(t, "Lock", <-done, context.Canceled)
		expect.NothingLeftForGood(t, free)

		admin.All(t, hung, admin.Paused.End)
		expect.NothingLeftForGood(t, append(hung, free...))
		expect.Held(t, []*servers.Server{taken}, "lock", "another's")
	})
}

// TryLock fails while a node hangs, because another client has the lock on a majority of the nodes. TryLock deletes its
// own keys, and does not change the keys of the other client.
func TestLockRefusedWithMinorityPaused(t *testing.T) {
	suite.OnNodes(t, []int{5}, func(t *testing.T, nodes []*servers.Server) {
		free, taken, hung := nodes[:1], nodes[1:4], nodes[4:]
		admin.All(t, taken, admin.Command("SET", "lock", "another's", "EX", 3600))
		admin.All(t, hung, admin.Paused.Begin)
		expect.Taken(t, "TryLock", app.Locker(t, nodes).NewMutex("lock", app.LongTimeout).TryLock(suite.Context(t)), len(nodes))
		expect.NothingLeft(t, free)
		admin.All(t, hung, admin.Paused.End)
		expect.NothingLeftForGood(t, append(hung, free...))
		expect.Held(t, taken, "lock", "another's")
	})
}

// Lock keeps trying while the only node is down, and acquires the lock after the node has restarted.
func TestLockWaitsForOneNodeKilled(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		admin.All(t, nodes, admin.Killed.Begin)
		hook, waits := app.WaitingHook()
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout, hook)
		done := make(chan error, 1)
		go func() { done <- m.Lock(suite.Context(t)) }()
		expect.ErrorIs(t, "Waiting", <-waits, redlatch.ErrNoQuorum)
		admin.All(t, nodes, admin.Killed.End)
		if err := <-done; err != nil {
			t.Fatalf("Lock: %v", err)
		}
		app.Unlock(t, m)
		expect.NothingLeftForGood(t, nodes)
	})
}

// The only node has lost its data. All calls of the holder fail, and none of these calls sets the key again.
func TestOneNodeRestartedWithoutData(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		admin.All(t, nodes, admin.Restarted.Begin)
		expect.Lost(t, m)
		if n := admin.KeyCount(nodes...); n != 0 {
			t.Errorf("got %d keys, want none", n)
		}
	})
}
