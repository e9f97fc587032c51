package guides

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// While one of three servers is stopped or paused, the recipes have the same results as on one healthy server. Package
// asone tests many more programs and faults, but without real clients and servers.
func TestRecipesBesideAFailedServer(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		t.Run("stopped", func(t *testing.T) { testRecipesBeside(t, g.Nodes(t, 3), admin.Killed) })
		t.Run("paused", func(t *testing.T) { testRecipesBeside(t, g.Nodes(t, 3), admin.Paused) })
	})
}

// failedNode is the index of the server that fails.
const failedNode = 0

func testRecipesBeside(t *testing.T, nodes []*servers.Server, fault admin.Fault) {
	services := []*service{startService(t, "redigo", nodes), startService(t, "go-redis 9", nodes)}
	suite.Must(t, fault.Begin(nodes[failedNode]))
	for _, s := range services {
		t.Run(s.driver, func(t *testing.T) {
			t.Run("handler", func(t *testing.T) { s.judge(t, placeOrders(t, s.replicas)) })
			t.Run("cron", func(t *testing.T) { s.judge(t, runTicks(t, s.replicas)) })
			t.Run("cache", func(t *testing.T) { s.judge(t, missCache(t, s.replicas)) })
			t.Run("leader", func(t *testing.T) { s.judge(t, leadInTurn(t, s.replicas)) })
		})
	}
}

// A service consists of replicas that have their own clients.
type service struct {
	driver   string
	replicas []*redlatch.Locker
	outage   atomic.Pointer[redlatch.Event] // the failure of a server other than failedNode, or nil
}

// startService returns four replicas that have already used the servers.
func startService(t *testing.T, driver string, nodes []*servers.Server) *service {
	s := &service{driver: driver}
	for range 4 {
		var pools []pool.Pool
		for _, node := range nodes {
			pools = append(pools, app.Drivers[driver](t, node.Addr()))
		}
		// The expiry is longer than suite.Context, so that a busy machine cannot lose a lock.
		locker := redlatch.New(pools...).With(redlatch.WithExpiry(30*time.Second), redlatch.WithHooks(s.noteOutage))
		s.replicas = append(s.replicas, locker.With(redlatch.WithPrefix(driver+":")))
	}
	s.judge(t, suite.Concurrently(len(s.replicas), func(i int) error {
		return s.replicas[i].Do(suite.Context(t), "start-"+strconv.Itoa(i), app.NoWork)
	}))
	return s
}

func (s *service) noteOutage(_ context.Context, e redlatch.Event) {
	if e.Kind == redlatch.NodeFailed && e.Node != failedNode {
		s.outage.Store(&e)
	}
}

// judge fails the test if err is not nil. But on a busy machine, a second server can miss its timeout. Calls are then right
// to fail, so judge skips the test. That never excuses two holders, which the callers report themselves.
func (s *service) judge(t *testing.T, err error) {
	t.Helper()
	if outage := s.outage.Load(); err != nil && outage != nil {
		t.Skipf("got %v, but server #%d has failed too: %v", err, outage.Node, outage.Err)
	}
	suite.Must(t, err)
}
