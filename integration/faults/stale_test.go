package faults

import (
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool/redigo"
)

// Each call succeeds even though the server closes all idle connections before the call.
func TestConnectionsClosedByTheServer(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l, redigos := lockerAndPools(t, nodes)
		closeIdle := func() { admin.CloseIdleConnections(t, nodes, redigos) }
		for range 5 {
			m := l.NewMutex("lock", app.LongTimeout)
			closeIdle()
			app.LockOnAll(t, m, nodes)
			closeIdle()
			app.Extend(t, m)
			closeIdle()
			if err := locktest.Valid(m); err != nil {
				t.Errorf("Valid: %v", err)
			}
			closeIdle()
			expect.Taken(t, "TryLock", l.NewMutex("lock", app.LongTimeout).TryLock(t.Context()), len(nodes))
			closeIdle()
			app.Unlock(t, m)
			expect.NothingLeft(t, nodes)
		}
	})
}

// lockerAndPools is like locker, but also returns the redigo pools that the Locker uses.
func lockerAndPools(t *testing.T, nodes []*servers.Server) (*redlatch.Locker, []*redis.Pool) {
	redigos := make([]*redis.Pool, len(nodes))
	pools := app.Pools(t, nodes)
	for i, s := range nodes {
		redigos[i] = app.RedigoPool(t, s)
		pools[i] = redigo.NewPool(redigos[i])
	}
	return redlatch.New(pools...), redigos
}
