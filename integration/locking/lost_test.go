package locking

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestLockThatHasExpired(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.ShortExpiry)
		suite.Must(t, m.Lock(t.Context()))
		expect.NothingLeft(t, nodes)
		expect.Eventually(t, "Until has passed", func() bool { return time.Now().After(m.Until()) })
		expect.Lost(t, m)
	})
}

func TestLockWhoseKeyWasDeleted(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		admin.All(t, nodes, admin.Command("DEL", "lock"))
		expect.Lost(t, m)
		if n := admin.KeyCount(nodes...); n != 0 {
			t.Errorf("got %d keys, want none", n)
		}
	})
}

func TestLockTakenOver(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for _, c := range expect.HolderCalls {
			admin.All(t, nodes, admin.Command("DEL", "lock"))
			m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
			app.LockOnAll(t, m, nodes)
			admin.All(t, nodes, admin.Command("SET", "lock", "another's", "PX", 60_000))
			expect.TakenOnQuorum(t, c.Name, c.Call(m), redlatch.ErrLost, len(nodes))
			expect.Held(t, nodes, "lock", "another's")
		}
	})
}

func TestLockThatWasNeverLocked(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		for _, c := range expect.HolderCalls {
			if err := c.Call(m); !errors.Is(err, redlatch.ErrNotHeld) {
				t.Errorf("%s: got %v, want ErrNotHeld", c.Name, err)
			}
		}
		expect.NothingSent(t, nodes)
	})
}

func TestLockThatWasUnlocked(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
		if err := m.Extend(t.Context()); !errors.Is(err, redlatch.ErrNotHeld) {
			t.Errorf("Extend: got %v, want ErrNotHeld", err)
		}
		if err := m.Unlock(t.Context()); !errors.Is(err, redlatch.ErrNotHeld) {
			t.Errorf("Unlock: got %v, want ErrNotHeld", err)
		}
		if n := admin.KeyCount(nodes...); n != 0 {
			t.Errorf("got %d keys, want none", n)
		}
	})
}

func TestExtendRepairsNode(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.ThreeAndFive, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		admin.All(t, nodes[:len(nodes)/2], admin.Command("DEL", "lock"))
		app.Extend(t, m)
		expect.Held(t, nodes, "lock", m.Value())
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
	})
}

// If the key of a lock contains a Redis list instead of a string, each call returns the server's error.
func TestKeyOfAnotherType(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		admin.All(t, nodes, admin.Command("RPUSH", "lock", "element"))
		l := app.Locker(t, nodes)

		wantWrongType(t, "TryLock", l.NewMutex("lock", app.LongTimeout).TryLock(t.Context()))
		wantWrongType(t, "Lock", l.NewMutex("lock", app.LongTimeout, locktest.WithTries(2), locktest.WithRetryDelay(0)).Lock(t.Context()))
		for _, c := range expect.HolderCalls {
			wantWrongType(t, c.Name, c.Call(l.NewMutex("lock", app.LongTimeout, redlatch.WithValue("value"))))
		}
		for _, s := range nodes {
			if kind := admin.Do(t, s, "TYPE", "lock"); kind != "list" {
				t.Errorf("got a key of type %v, want the original list", kind)
			}
		}
	})
}

func wantWrongType(t *testing.T, call string, err error) {
	t.Helper()
	var node *redlatch.NodeError
	if !errors.As(err, &node) || !strings.Contains(node.Err.Error(), "WRONGTYPE ") {
		t.Errorf("%s: got %v, want a *NodeError with the server's message WRONGTYPE", call, err)
	}
}
