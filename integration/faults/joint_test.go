package faults

import (
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// The only node of the old configuration is down. A joint configuration needs a quorum of both the old and the new
// nodes, so TryLock fails and leaves no keys on the other nodes.
func TestJointWithOldNodeKilled(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		p := app.Pools(t, nodes)
		m := redlatch.NewJoint(p[:1], p).NewMutex("lock", app.LongTimeout)
		admin.All(t, nodes[:1], admin.Killed.Begin)
		err := m.TryLock(t.Context())
		expect.ErrorIs(t, "TryLock", err, redlatch.ErrNoQuorum)
		wantNodeErrors(t, "TryLock", err, 1)
		expect.NothingLeft(t, nodes[1:])
		admin.All(t, nodes[:1], admin.Killed.End)
		expect.NothingLeftForGood(t, nodes)
	})
}

// A client with the joint configuration can still use locks while one of the new nodes hangs.
func TestJointWithOneNewNodePaused(t *testing.T) {
	suite.OnNodes(t, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		p := app.Pools(t, nodes)
		m := redlatch.NewJoint(p[:1], p).NewMutex("lock", app.LongTimeout)
		admin.All(t, nodes[2:], admin.Paused.Begin)
		app.Lock(t, m)
		app.Extend(t, m)
		app.Unlock(t, m)
		admin.All(t, nodes[2:], admin.Paused.End)
		expect.NothingLeftForGood(t, nodes)
	})
}
