package faults

import (
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool/redigo"
)

// withSlowNode returns a Locker that needs a second to connect to the last node. The returned function awaitDial waits
// until a connection attempt has lasted for 100 ms.
func withSlowNode(t *testing.T, nodes []*servers.Server) (l *redlatch.Locker, awaitDial func()) {
	t.Helper()
	last := len(nodes) - 1
	connecting := make(chan struct{}, 100) // so large that sending never blocks
	slow := app.Closing(t, &redis.Pool{
		MaxIdle: 10,
		Dial: func() (redis.Conn, error) {
			connecting <- struct{}{}
			time.Sleep(time.Second) // simulates a node that is slow to connect
			return redis.Dial("tcp", nodes[last].Addr())
		},
	})
	l = redlatch.New(append(app.Pools(t, nodes[:last]), redigo.NewPool(slow))...)
	return l, func() {
		<-connecting
		time.Sleep(100 * time.Millisecond) // lets the dial stay pending for a while before the test continues
	}
}

// One of three nodes is slow, and another client has the lock on a second node. TryLock succeeds, because the slow node
// grants the lock before the node timeout has passed.
func TestLockByTheVoteOfOneSlowNode(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		l, awaitDial := withSlowNode(t, nodes)
		admin.Do(t, nodes[1], "SET", "lock", "another's")
		quick := l.NewMutex("another lock", app.LongTimeout)
		app.Lock(t, quick)
		awaitDial()
		m := l.NewMutex("lock", app.LongTimeout)
		if err := m.TryLock(suite.Context(t)); err != nil {
			t.Errorf("TryLock: %v", err)
		}
		app.Unlock(t, quick)
		if err := m.Unlock(suite.Context(t)); err != nil {
			t.Errorf("Unlock: %v", err)
		}
		admin.Do(t, nodes[1], "DEL", "lock")
		expect.NothingLeftForGood(t, nodes)
	})
}

// One of three nodes is slow, and a second node has lost the key. Extend succeeds, because the slow node extends the
// lock before the node timeout has passed.
func TestExtendByTheVoteOfOneSlowNode(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		l, awaitDial := withSlowNode(t, nodes)
		m := l.NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		awaitDial()
		expect.Held(t, nodes[:2], "lock", m.Value())
		admin.Do(t, nodes[1], "DEL", "lock")
		if err := m.Extend(suite.Context(t)); err != nil {
			t.Errorf("Extend: %v", err)
		}
		app.Unlock(t, m)
		expect.NothingLeftForGood(t, nodes)
	})
}
