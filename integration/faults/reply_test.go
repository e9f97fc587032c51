package faults

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A lossyPool is a pool of connections to a server. The connections lead through a proxy that can drop replies.
type lossyPool struct {
	proxy       *protocoltest.Proxy
	pool        *redis.Pool
	unreachable atomic.Bool // if true, attempts to connect fail
}

// lose makes the proxy drop the next reply and close the connection. The server thus executes the next command, but the
// client receives no reply. The method first waits until all earlier replies have arrived.
func (l *lossyPool) lose(t *testing.T) {
	t.Helper()
	expect.Eventually(t, "one connection, which is idle", func() bool {
		return l.pool.ActiveCount() == 1 && l.pool.IdleCount() == 1
	})
	l.proxy.DropReplies(true)
}

func (l *lossyPool) dial() (redis.Conn, error) {
	if l.unreachable.Load() {
		return nil, errors.New("no route to host")
	}
	l.proxy.DropReplies(false)
	return redis.Dial("tcp", l.proxy.Addr())
}

// lossyLocker returns a Locker for the nodes. It also returns the lossyPool that connects this Locker to the first
// node.
func lossyLocker(t *testing.T, nodes []*servers.Server) (*redlatch.Locker, *lossyPool) {
	t.Helper()
	link := &lossyPool{proxy: protocoltest.NewProxy(t, nodes[0].Addr())}
	link.pool = app.Closing(t, &redis.Pool{MaxIdle: 1, Dial: link.dial})
	pools := append([]pool.Pool{redigo.NewPool(link.pool)}, app.Pools(t, nodes[1:])...)
	return redlatch.New(pools...), link
}

// A connection breaks after the server has executed a command, and before the reply arrives. The call still succeeds,
// because the client repeats the command on another connection.
func TestReplyLost(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l, link := lossyLocker(t, nodes)
		m := l.NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		app.Extend(t, m)
		app.Unlock(t, m)
		for range 10 {
			link.lose(t)
			app.LockOnAll(t, m, nodes)
			link.lose(t)
			app.Extend(t, m)
			link.lose(t)
			app.Unlock(t, m)
			expect.NothingLeftForGood(t, nodes)
		}
	})
}

// A node grants the lock, but its reply is lost, and the client cannot connect to the node for a while. When the client
// can connect again, it releases the lock on the node.
func TestLockWithReplyLostAndThenUnreachable(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l, link := lossyLocker(t, nodes)
		warm := l.NewMutex("lock", app.LongTimeout)
		suite.Must(t, warm.TryLock(t.Context())) // makes the servers load the script
		expect.Held(t, nodes, "lock", warm.Value())
		app.Unlock(t, warm)
		expect.NothingLeft(t, nodes)

		// Another client has the lock on the other nodes, so TryLock fails regardless of the number of nodes.
		for _, s := range nodes[1:] {
			admin.Do(t, s, "SET", "lock", "another's", "EX", 3600)
		}
		link.lose(t)
		link.unreachable.Store(true)
		err := l.NewMutex("lock", app.LongTimeout).TryLock(t.Context())
		// The error depends on which nodes answer first.
		taken := len(nodes) > 1 && errors.Is(err, redlatch.ErrTaken)
		if !taken && !errors.Is(err, redlatch.ErrNoQuorum) {
			t.Errorf("got %v, want ErrNoQuorum, or ErrTaken if there are several nodes", err)
		}
		expect.Eventually(t, "the key on the node whose reply was lost", func() bool { return admin.KeyCount(nodes[0]) == 1 })

		link.unreachable.Store(false)
		expect.NothingLeftForGood(t, nodes[:1])
	})
}

// Lock succeeds because a majority of the nodes confirms it. The first node has also granted the lock, but its reply is
// lost, and the client cannot connect to this node for a while. Unlock nevertheless deletes the key on the first node.
func TestUnlockAfterReplyLostAndThenUnreachable(t *testing.T) {
	suite.OnNodes(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		l, link := lossyLocker(t, nodes)
		m := l.NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)

		link.lose(t)
		link.unreachable.Store(true)
		app.Lock(t, m)
		expect.Eventually(t, "the key on the node whose reply was lost", func() bool { return admin.KeyCount(nodes[0]) == 1 })
		app.Unlock(t, m)

		link.unreachable.Store(false)
		expect.NothingLeftForGood(t, nodes)
	})
}

// A node rejects all commands for a while. Servers do this while they run a long script or load their data. When the
// node accepts commands again, the client releases the lock on that node, as it already has on the others.
func TestUnlockWithOneNodeBusy(t *testing.T) {
	suite.OnNodes(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		whileBusy(t, nodes[0], func() { app.Unlock(t, m) })
		expect.NothingLeftForGood(t, nodes)
	})
}

// The only node rejects all commands for a while. The error of Unlock contains the server's message.
func TestUnlockOnOneNodeBusy(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		whileBusy(t, nodes[0], func() {
			err := m.Unlock(t.Context())
			expect.ErrorIs(t, "Unlock", err, redlatch.ErrNotReleased)
			wantNodeErrors(t, "Unlock", err, 1)
		})
		expect.NothingLeft(t, nodes)
	})
}

// whileBusy starts an endless script on s, so that s rejects all other commands. It then calls the given function and
// stops the script.
func whileBusy(t *testing.T, s *servers.Server, call func()) {
	t.Helper()
	admin.Do(t, s, "CONFIG", "SET", "lua-time-limit", "10")
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Do("EVAL", "while true do end", 0) // returns after SCRIPT KILL, or when the connection times out
	}()
	expect.Eventually(t, "the server rejects commands", func() bool {
		var refusal redis.Error
		_, err := s.Do("GET", "lock")
		return errors.As(err, &refusal)
	})
	call()
	admin.Do(t, s, "SCRIPT", "KILL")
	<-done
}
