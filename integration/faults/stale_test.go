package integration

import (
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool/redigo"
)

// idleConnections is the number of idle connections in a pool when the server closes them.
const idleConnections = 8

// openIdle opens connections until the pool has at least n idle ones.
func openIdle(t *testing.T, p *redis.Pool, n int) {
	t.Helper()
	var conns []redis.Conn
	for len(conns) < n {
		conn := p.Get()
		if _, err := conn.Do("PING"); err != nil {
			conn.Close() // the server had closed this connection
			continue
		}
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		conn.Close()
	}
	if p.IdleCount() < n {
		t.Fatalf("got %d idle connections, want %d", p.IdleCount(), n)
	}
}

// Each call succeeds even though the server closes all idle connections before the call.
func TestConnectionsClosedByTheServer(t *testing.T) {
	onNodesOf(t, oldestAndNewest, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l, redigos := lockerAndPools(t, nodes)
		closeIdle := func() { closeIdleConnections(t, nodes, redigos) }
		for range 5 {
			m := l.NewMutex("lock", longTimeout)
			closeIdle()
			lockOnAll(t, m, nodes)
			closeIdle()
			extend(t, m)
			closeIdle()
			if err := locktest.Valid(m); err != nil {
				t.Errorf("Valid: %v", err)
			}
			closeIdle()
			wantTaken(t, "TryLock", l.NewMutex("lock", longTimeout).TryLock(t.Context()), len(nodes))
			closeIdle()
			unlock(t, m)
			nothingLeft(t, nodes)
		}
	})
}

// closeIdleConnections opens idle connections in the pools, and makes the servers close them.
func closeIdleConnections(t *testing.T, nodes []*servers.Server, pools []*redis.Pool) {
	t.Helper()
	for _, p := range pools {
		openIdle(t, p, idleConnections)
	}
	all(t, nodes, command("CLIENT", "KILL", "TYPE", "normal"))
}

// lockerAndPools is like locker, but also returns the redigo pools that the Locker uses.
func lockerAndPools(t *testing.T, nodes []*servers.Server) (*redlatch.Locker, []*redis.Pool) {
	redigos := make([]*redis.Pool, len(nodes))
	pools := pools(t, nodes)
	for i, s := range nodes {
		redigos[i] = redigoPool(t, s)
		pools[i] = redigo.NewPool(redigos[i])
	}
	return redlatch.New(pools...), redigos
}
