package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// holderCalls lists the calls that succeed only if the client holds the lock. Unlock comes last, because a lock cannot
// be extended after Unlock.
var holderCalls = []struct {
	name string
	call func(*redlatch.Mutex) error
}{
	{"Valid", locktest.Valid},
	{"Extend", func(m *redlatch.Mutex) error { return m.Extend(context.Background()) }},
	{"Unlock", func(m *redlatch.Mutex) error { return m.Unlock(context.Background()) }},
}

func TestLockThatHasExpired(t *testing.T) {
	onNodesOf(t, oldestAndNewest, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", shortExpiry)
		must(t, m.Lock(t.Context()))
		nothingLeft(t, nodes)
		eventually(t, "Until has passed", func() bool { return time.Now().After(m.Until()) })
		wantLost(t, m)
	})
}

func TestLockWhoseKeyWasDeleted(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, m, nodes)
		all(t, nodes, command("DEL", "lock"))
		wantLost(t, m)
		if n := keys(nodes...); n != 0 {
			t.Errorf("got %d keys, want none", n)
		}
	})
}

// wantLost checks that each call in holderCalls returns ErrLost for m.
func wantLost(t *testing.T, m *redlatch.Mutex) {
	t.Helper()
	for _, c := range holderCalls {
		if err := c.call(m); !errors.Is(err, redlatch.ErrLost) {
			t.Errorf("%s: got %v, want ErrLost", c.name, err)
		}
	}
}

func TestLockTakenOver(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for _, c := range holderCalls {
			all(t, nodes, command("DEL", "lock"))
			m := locker(t, nodes).NewMutex("lock", longTimeout)
			lockOnAll(t, m, nodes)
			all(t, nodes, command("SET", "lock", "another's", "PX", 60_000))
			wantTakenOnQuorum(t, c.name, c.call(m), redlatch.ErrLost, len(nodes))
			held(t, nodes, "lock", "another's")
		}
	})
}

func TestLockThatWasNeverLocked(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		for _, c := range holderCalls {
			if err := c.call(m); !errors.Is(err, redlatch.ErrNotHeld) {
				t.Errorf("%s: got %v, want ErrNotHeld", c.name, err)
			}
		}
		wantNothingSent(t, nodes)
	})
}

func TestLockThatWasUnlocked(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, m, nodes)
		unlock(t, m)
		nothingLeft(t, nodes)
		if err := m.Extend(t.Context()); !errors.Is(err, redlatch.ErrNotHeld) {
			t.Errorf("Extend: got %v, want ErrNotHeld", err)
		}
		if err := m.Unlock(t.Context()); !errors.Is(err, redlatch.ErrNotHeld) {
			t.Errorf("Unlock: got %v, want ErrNotHeld", err)
		}
		if n := keys(nodes...); n != 0 {
			t.Errorf("got %d keys, want none", n)
		}
	})
}

func TestExtendRepairsNode(t *testing.T) {
	onNodesOf(t, oldestAndNewest, threeAndFive, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, m, nodes)
		all(t, nodes[:len(nodes)/2], command("DEL", "lock"))
		extend(t, m)
		held(t, nodes, "lock", m.Value())
		unlock(t, m)
		nothingLeft(t, nodes)
	})
}

// If the key of a lock contains a Redis list instead of a string, each call returns the server's error.
func TestKeyOfAnotherType(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		all(t, nodes, command("RPUSH", "lock", "element"))
		l := locker(t, nodes)

		wantWrongType(t, "TryLock", l.NewMutex("lock", longTimeout).TryLock(t.Context()))
		wantWrongType(t, "Lock", l.NewMutex("lock", longTimeout, locktest.WithTries(2), locktest.WithRetryDelay(0)).Lock(t.Context()))
		for _, c := range holderCalls {
			wantWrongType(t, c.name, c.call(l.NewMutex("lock", longTimeout, redlatch.WithValue("value"))))
		}
		for _, s := range nodes {
			if kind := do(t, s, "TYPE", "lock"); kind != "list" {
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
