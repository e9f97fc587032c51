package faults

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	inner "github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestMinorityPaused(t *testing.T) {
	testMinority(t, suite.UnlessShort(suite.ThreeAndFive, 3), admin.Paused, app.RedigoPool)
}

func TestMinorityKilled(t *testing.T) {
	testMinority(t, []int{3}, admin.Killed, app.RedigoPool)
}

func TestMinorityRestarted(t *testing.T) {
	suite.SkipIfShort(t)
	testMinority(t, []int{3}, admin.Restarted, app.RedigoPool)
}

func TestMinorityDisconnected(t *testing.T) {
	testMinority(t, []int{3}, admin.Disconnected, app.RedigoPool)
}

// In this test, an attempt to connect ends when the context is cancelled. In the tests above, such an attempt ignores
// the context.
func TestMinorityPausedWithDialContext(t *testing.T) {
	testMinority(t, suite.UnlessShort(suite.ThreeAndFive, 3), admin.Paused, app.RedigoContextPool)
}

func TestMinorityDisconnectedWithDialContext(t *testing.T) {
	testMinority(t, []int{3}, admin.Disconnected, app.RedigoContextPool)
}

// testMinority makes a minority of the servers fail just before Lock, Extend or Unlock. That call and all later calls
// must succeed without waiting for the failed servers. A call that did wait would fail, because its context times out
// before the node timeout. After the servers have recovered, no keys must remain.
func testMinority(t *testing.T, numbers []int, f admin.Fault, newPool func(testing.TB, *servers.Server) *redis.Pool) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, n := range numbers {
			for _, call := range suite.OneIfShort(t, []string{"Lock", "Extend", "Unlock"}) {
				t.Run(suite.CaseName(n, call), func(t *testing.T) {
					nodes := g.Nodes(t, n)
					var pools []pool.Pool
					for _, s := range nodes {
						pools = append(pools, redigo.NewPool(newPool(t, s)))
					}
					testMinorityAt(t, f, call, nodes, redlatch.New(pools...))
				})
			}
		}
	})
}

func testMinorityAt(t *testing.T, f admin.Fault, call string, nodes []*servers.Server, l *redlatch.Locker) {
	minority := nodes[:len(nodes)/2]
	before := func(next string) {
		if next == call {
			admin.All(t, minority, f.Begin)
		}
	}
	m := l.NewMutex("lock", app.LongTimeout)
	app.LockOnAll(t, m, nodes) // opens the connections
	app.Unlock(t, m)
	expect.NothingLeft(t, nodes)

	before("Lock")
	app.Lock(t, m)
	if call != "Lock" {
		expect.Held(t, nodes, "lock", m.Value())
	}
	before("Extend")
	until := m.Until()
	app.Extend(t, m)
	if !m.Until().After(until) {
		t.Errorf("got until %v, want one after %v", m.Until(), until)
	}
	before("Unlock")
	app.Unlock(t, m)
	expect.NothingLeft(t, nodes[len(minority):])

	admin.All(t, minority, f.End)
	expect.NothingLeftForGood(t, nodes)
}

// A node is killed while it stores the key of a lock. The client then releases the lock on the other nodes. The killed
// node keeps its data, so it still has the key after its restart. The client then deletes this key, too.
func TestOneNodeKilledThatKeepsItsData(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.NodesAndDurable(t, 3)
		durable := nodes[2]
		admin.Do(t, durable, "SET", "witness", "of the data")
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		admin.All(t, nodes[2:], (*servers.Server).Kill)
		app.Extend(t, m)
		app.Unlock(t, m)
		admin.All(t, nodes[2:], (*servers.Server).Start)
		if n := admin.Do(t, durable, "DEL", "witness"); n != int64(1) {
			t.Fatal("the server has lost its data, which it must keep for this test")
		}
		expect.NothingLeftForGood(t, nodes)
	})
}

// The error names each node that cannot be reached.
func TestMajorityKilled(t *testing.T) { testMajority(t, []int{3}, admin.Killed, app.LongTimeout) }

func TestMajorityDisconnected(t *testing.T) {
	testMajority(t, []int{3}, admin.Disconnected, app.LongTimeout)
}

// If a majority of the nodes hangs, calls return after the node timeout.
func TestMajorityPaused(t *testing.T) {
	testMajority(t, suite.UnlessShort(suite.ThreeAndFive, 3), admin.Paused, app.ShortTimeout)
}

func testMajority(t *testing.T, numbers []int, f admin.Fault, option redlatch.Option) {
	suite.OnNodesOf(t, suite.OldestAndNewest, numbers, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		holder := l.NewMutex("held", option)
		app.LockOnAll(t, holder, nodes)
		majority := len(nodes)/2 + 1
		admin.All(t, nodes[:majority], f.Begin)

		m := l.NewMutex("lock", option, redlatch.WithMaxWait(time.Millisecond))
		err := m.Lock(t.Context())
		expect.ErrorIs(t, "Lock", err, redlatch.ErrNoQuorum)
		wantNodeErrors(t, "Lock", err, majority)
		err = holder.Extend(t.Context())
		expect.ErrorIs(t, "Extend", err, redlatch.ErrNoQuorum)
		wantNodeErrors(t, "Extend", err, majority)
		err = holder.Unlock(t.Context())
		expect.ErrorIs(t, "Unlock", err, redlatch.ErrNotReleased)
		wantNodeErrors(t, "Unlock", err, majority)
		expect.NothingLeft(t, nodes[majority:])

		admin.All(t, nodes[:majority], f.End)
		expect.NothingLeftForGood(t, nodes)
	})
}

// wantNodeErrors checks that err contains failures of the first n nodes, and no failures of other nodes.
func wantNodeErrors(t *testing.T, call string, err error, n int) {
	t.Helper()
	failures := expect.NodeErrors(err)
	// Another client might hold the lock on a node. This does not count as a failure of the node.
	maps.DeleteFunc(failures, func(_ int, e *redlatch.NodeError) bool { return errors.Is(e, inner.ErrOther) })
	for node := range n {
		if failures[node] == nil {
			t.Errorf("%s: got %v, want a failure of node #%d", call, err, node)
		}
	}
	if len(failures) > n {
		t.Errorf("%s: got %v, want failures of only %d nodes", call, err, n)
	}
}
