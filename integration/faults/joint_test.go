package integration

import (
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// configurations lists the steps of an upgrade from one node to three nodes. Each function receives the pools of all
// three nodes.
var configurations = []struct {
	name string
	new  func(pools []pool.Pool) *redlatch.Locker
}{
	{"one", func(p []pool.Pool) *redlatch.Locker { return redlatch.New(p[0]) }},
	{"joint", func(p []pool.Pool) *redlatch.Locker { return redlatch.NewJoint(p[:1], p) }},
	{"three", func(p []pool.Pool) *redlatch.Locker { return redlatch.New(p...) }},
}

// Two clients exclude each other if they use the same configuration. They also exclude each other if their
// configurations are neighbouring steps of an upgrade.
func TestJointExcludesOldAndNew(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		for i, first := range configurations {
			for j := max(0, i-1); j <= min(i+1, len(configurations)-1); j++ {
				second := configurations[j]
				t.Run(first.name+" then "+second.name, func(t *testing.T) {
					nodes := g.Nodes(t, 3)
					holder := first.new(pools(t, nodes)).NewMutex("lock", longTimeout)
					waiter := second.new(pools(t, nodes)).NewMutex("lock", longTimeout)
					lock(t, holder)
					extend(t, holder)
					if err := waiter.TryLock(t.Context()); err == nil {
						t.Fatal("two clients hold the lock")
					}
					if err := locktest.Valid(holder); err != nil {
						t.Errorf("Valid of the holder, after TryLock of the other client has failed: %v", err)
					}
					unlock(t, holder)
					nothingLeft(t, nodes)
					lock(t, waiter)
					if err := holder.TryLock(t.Context()); err == nil {
						t.Fatal("two clients hold the lock")
					}
					unlock(t, waiter)
					nothingLeft(t, nodes)
				})
			}
		}
	})
}

// The only node of the old configuration is down. A joint configuration needs a quorum of both the old and the new
// nodes, so TryLock fails and leaves no keys on the other nodes.
func TestJointWithOldNodeKilled(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		p := pools(t, nodes)
		m := redlatch.NewJoint(p[:1], p).NewMutex("lock", longTimeout)
		all(t, nodes[:1], killed.begin)
		err := m.TryLock(t.Context())
		wantErrorIs(t, "TryLock", err, redlatch.ErrNoQuorum)
		wantNodeErrors(t, "TryLock", err, 1)
		nothingLeft(t, nodes[1:])
		all(t, nodes[:1], killed.end)
		nothingLeftForGood(t, nodes)
	})
}

// A client with the joint configuration can still use locks while one of the new nodes hangs.
func TestJointWithOneNewNodePaused(t *testing.T) {
	onNodes(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		p := pools(t, nodes)
		m := redlatch.NewJoint(p[:1], p).NewMutex("lock", longTimeout)
		all(t, nodes[2:], paused.begin)
		lock(t, m)
		extend(t, m)
		unlock(t, m)
		all(t, nodes[2:], paused.end)
		nothingLeftForGood(t, nodes)
	})
}
