package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// shortContext returns a context that times out long before the node timeout of locks with mediumTimeout.
func shortContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// whilePaused pauses the only node, calls the given function, and resumes the node.
func whilePaused(t *testing.T, s *servers.Server, call func()) {
	t.Helper()
	only := []*servers.Server{s}
	all(t, only, paused.begin)
	call()
	all(t, only, paused.end)
}

func TestLockContextOnOneNodePaused(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		for _, connections := range []string{"new", "open"} { // the first Lock has to open a connection
			whilePaused(t, nodes[0], func() {
				err := l.NewMutex("lock", mediumTimeout).Lock(shortContext(t))
				wantErrorIs(t, connections, err, context.DeadlineExceeded)
			})
			nothingLeftForGood(t, nodes)
			m := l.NewMutex("lock", mediumTimeout)
			lock(t, m)
			unlock(t, m)
		}
	})
}

func TestUnlockContextOnOneNodePaused(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", mediumTimeout)
		lock(t, m)
		whilePaused(t, nodes[0], func() {
			wantErrorIs(t, "Unlock", m.Unlock(shortContext(t)), context.DeadlineExceeded, redlatch.ErrNotReleased)
		})
		nothingLeftForGood(t, nodes)
	})
}

func TestExtendContextOnOneNodePaused(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", mediumTimeout)
		lock(t, m)
		until := m.Until()
		whilePaused(t, nodes[0], func() {
			wantErrorIs(t, "Extend", m.Extend(shortContext(t)), context.DeadlineExceeded)
		})
		if !m.Until().Equal(until) {
			t.Error("a failed Extend has changed Until")
		}
		extend(t, m)
		unlock(t, m)
		nothingLeft(t, nodes)
	})
}

// Calls return after the node timeout even if their context is not cancelled.
func TestCallsOnOneNodePaused(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		holder := l.NewMutex("held", shortTimeout)
		lock(t, holder)
		whilePaused(t, nodes[0], func() {
			wantNoAnswer(t, "Lock", l.NewMutex("lock", shortTimeout, locktest.WithTries(2)).Lock(t.Context()), redlatch.ErrNoQuorum)
			wantNoAnswer(t, "Valid", locktest.Valid(holder), redlatch.ErrNoQuorum)
			wantNoAnswer(t, "Extend", holder.Extend(t.Context()), redlatch.ErrNoQuorum)
			wantNoAnswer(t, "Unlock", holder.Unlock(t.Context()), redlatch.ErrNotReleased)
		})
		nothingLeftForGood(t, nodes)
	})
}

// wantNoAnswer checks that err matches the target. It also checks that err reports pool.ErrNoAnswer for the only node.
func wantNoAnswer(t *testing.T, call string, err, target error) {
	t.Helper()
	wantErrorIs(t, call, err, target)
	var failure *redlatch.NodeError
	if !errors.As(err, &failure) || failure.Node != 0 || !errors.Is(failure, pool.ErrNoAnswer) {
		t.Errorf("%s: got %v, want an error because node #0 has not answered", call, err)
	}
}

// The context of Lock is cancelled before enough nodes have answered to decide the attempt. At this time, some nodes
// have granted the lock, another client has the lock on one node, and the remaining nodes hang. Lock deletes its own
// keys, and does not change the key of the other client.
func TestLockCancelledWithMinorityPaused(t *testing.T) {
	onNodes(t, unlessShort(threeAndFive, 3), func(t *testing.T, nodes []*servers.Server) {
		few := len(nodes) / 2
		free, taken, hung := nodes[:few], nodes[few], nodes[few+1:]
		do(t, taken, "SET", "lock", "another's")
		all(t, hung, paused.begin)

		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- locker(t, nodes).NewMutex("lock", longTimeout).Lock(ctx) }()
		eventually(t, "the key on the nodes where the lock was free", func() bool { return keys(free...) == few })
		cancel()
		wantErrorIs(t, "Lock", <-done, context.Canceled)
		nothingLeftForGood(t, free)

		all(t, hung, paused.end)
		nothingLeftForGood(t, append(hung, free...))
		held(t, []*servers.Server{taken}, "lock", "another's")
	})
}

// TryLock fails while a node hangs, because another client has the lock on a majority of the nodes. TryLock deletes its
// own keys, and does not change the keys of the other client.
func TestLockRefusedWithMinorityPaused(t *testing.T) {
	onNodes(t, []int{5}, func(t *testing.T, nodes []*servers.Server) {
		free, taken, hung := nodes[:1], nodes[1:4], nodes[4:]
		all(t, taken, command("SET", "lock", "another's"))
		all(t, hung, paused.begin)
		wantTaken(t, "TryLock", locker(t, nodes).NewMutex("lock", longTimeout).TryLock(testContext(t)), len(nodes))
		nothingLeft(t, free)
		all(t, hung, paused.end)
		nothingLeftForGood(t, append(hung, free...))
		held(t, taken, "lock", "another's")
	})
}

// Lock keeps trying while the only node is down, and acquires the lock after the node has restarted.
func TestLockWaitsForOneNodeKilled(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		all(t, nodes, killed.begin)
		hook, waits := waitingHook()
		m := locker(t, nodes).NewMutex("lock", longTimeout, hook)
		done := make(chan error, 1)
		go func() { done <- m.Lock(testContext(t)) }()
		wantErrorIs(t, "Waiting", <-waits, redlatch.ErrNoQuorum)
		all(t, nodes, killed.end)
		if err := <-done; err != nil {
			t.Fatalf("Lock: %v", err)
		}
		unlock(t, m)
		nothingLeftForGood(t, nodes)
	})
}

// The only node has lost its data. All calls of the holder fail, and none of these calls sets the key again.
func TestOneNodeRestartedWithoutData(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lock(t, m)
		all(t, nodes, restarted.begin)
		wantLost(t, m)
		if n := keys(nodes...); n != 0 {
			t.Errorf("got %d keys, want none", n)
		}
	})
}
