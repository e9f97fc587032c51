package integration

import (
	"errors"
	"maps"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	inner "github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A fault is a temporary failure of a server. Its first function causes the failure, and its second function repairs
// the server.
type fault struct{ begin, end func(*servers.Server) error }

var (
	paused       = fault{(*servers.Server).Pause, (*servers.Server).Unpause}
	killed       = fault{(*servers.Server).Kill, (*servers.Server).Start}
	disconnected = fault{(*servers.Server).Disconnect, (*servers.Server).Connect}
	restarted    = fault{restart, func(*servers.Server) error { return nil }}
)

// restart kills a server and starts it again, without its data.
func restart(s *servers.Server) error {
	if err := s.Kill(); err != nil {
		return err
	}
	return s.Start()
}

func TestMinorityPaused(t *testing.T) {
	testMinority(t, unlessShort(threeAndFive, 3), paused, redigoPool)
}

func TestMinorityKilled(t *testing.T) {
	testMinority(t, []int{3}, killed, redigoPool)
}

func TestMinorityRestarted(t *testing.T) {
	skipIfShort(t)
	testMinority(t, []int{3}, restarted, redigoPool)
}

func TestMinorityDisconnected(t *testing.T) {
	testMinority(t, []int{3}, disconnected, redigoPool)
}

// In this test, an attempt to connect ends when the context is cancelled. In the tests above, such an attempt ignores
// the context.
func TestMinorityPausedWithDialContext(t *testing.T) {
	testMinority(t, unlessShort(threeAndFive, 3), paused, redigoContextPool)
}

func TestMinorityDisconnectedWithDialContext(t *testing.T) {
	testMinority(t, []int{3}, disconnected, redigoContextPool)
}

// testMinority makes a minority of the servers fail just before Lock, Extend or Unlock. That call and all later calls
// must succeed without waiting for the failed servers. A call that did wait would fail, because its context times out
// before the node timeout. After the servers have recovered, no keys must remain.
func testMinority(t *testing.T, numbers []int, f fault, newPool func(testing.TB, *servers.Server) *redis.Pool) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, n := range numbers {
			for _, call := range oneIfShort(t, []string{"Lock", "Extend", "Unlock"}) {
				t.Run(caseName(n, call), func(t *testing.T) {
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

func testMinorityAt(t *testing.T, f fault, call string, nodes []*servers.Server, l *redlatch.Locker) {
	minority := nodes[:len(nodes)/2]
	before := func(next string) {
		if next == call {
			all(t, minority, f.begin)
		}
	}
	m := l.NewMutex("lock", longTimeout)
	lockOnAll(t, m, nodes) // opens the connections
	unlock(t, m)
	nothingLeft(t, nodes)

	before("Lock")
	lock(t, m)
	if call != "Lock" {
		held(t, nodes, "lock", m.Value())
	}
	before("Extend")
	until := m.Until()
	extend(t, m)
	if !m.Until().After(until) {
		t.Errorf("got until %v, want one after %v", m.Until(), until)
	}
	before("Unlock")
	unlock(t, m)
	nothingLeft(t, nodes[len(minority):])

	all(t, minority, f.end)
	nothingLeftForGood(t, nodes)
}

// A node is killed while it stores the key of a lock. The client then releases the lock on the other nodes. The killed
// node keeps its data, so it still has the key after its restart. The client then deletes this key, too.
func TestOneNodeKilledThatKeepsItsData(t *testing.T) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.NodesAndDurable(t, 3)
		durable := nodes[2]
		do(t, durable, "SET", "witness", "of the data")
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, m, nodes)
		all(t, nodes[2:], (*servers.Server).Kill)
		extend(t, m)
		unlock(t, m)
		all(t, nodes[2:], (*servers.Server).Start)
		if n := do(t, durable, "DEL", "witness"); n != int64(1) {
			t.Fatal("the server has lost its data, which it must keep for this test")
		}
		nothingLeftForGood(t, nodes)
	})
}

// The error names each node that cannot be reached.
func TestMajorityKilled(t *testing.T)       { testMajority(t, []int{3}, killed, longTimeout) }
func TestMajorityDisconnected(t *testing.T) { testMajority(t, []int{3}, disconnected, longTimeout) }

// If a majority of the nodes hangs, calls return after the node timeout.
func TestMajorityPaused(t *testing.T) {
	testMajority(t, unlessShort(threeAndFive, 3), paused, shortTimeout)
}

func testMajority(t *testing.T, numbers []int, f fault, option redlatch.Option) {
	onNodesOf(t, oldestAndNewest, numbers, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		holder := l.NewMutex("held", option)
		lockOnAll(t, holder, nodes)
		majority := len(nodes)/2 + 1
		all(t, nodes[:majority], f.begin)

		m := l.NewMutex("lock", option, locktest.WithTries(2))
		err := m.Lock(t.Context())
		wantErrorIs(t, "Lock", err, redlatch.ErrNoQuorum)
		wantNodeErrors(t, "Lock", err, majority)
		err = holder.Extend(t.Context())
		wantErrorIs(t, "Extend", err, redlatch.ErrNoQuorum)
		wantNodeErrors(t, "Extend", err, majority)
		err = holder.Unlock(t.Context())
		wantErrorIs(t, "Unlock", err, redlatch.ErrNotReleased)
		wantNodeErrors(t, "Unlock", err, majority)
		nothingLeft(t, nodes[majority:])

		all(t, nodes[:majority], f.end)
		nothingLeftForGood(t, nodes)
	})
}

// wantNodeErrors checks that err contains failures of the first n nodes, and no failures of other nodes.
func wantNodeErrors(t *testing.T, call string, err error, n int) {
	t.Helper()
	failures := nodeErrors(err)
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
