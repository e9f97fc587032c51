package locking

import (
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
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
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for i, first := range configurations {
			for j := max(0, i-1); j <= min(i+1, len(configurations)-1); j++ {
				second := configurations[j]
				t.Run(first.name+" then "+second.name, func(t *testing.T) {
					nodes := g.Nodes(t, 3)
					holder := first.new(app.Pools(t, nodes)).NewMutex("lock", app.LongTimeout)
					waiter := second.new(app.Pools(t, nodes)).NewMutex("lock", app.LongTimeout)
					app.Lock(t, holder)
					app.Extend(t, holder)
					if err := waiter.TryLock(t.Context()); err == nil {
						t.Fatal("two clients hold the lock")
					}
					if err := locktest.Valid(holder); err != nil {
						t.Errorf("Valid of the holder, after TryLock of the other client has failed: %v", err)
					}
					app.Unlock(t, holder)
					expect.NothingLeft(t, nodes)
					app.Lock(t, waiter)
					if err := holder.TryLock(t.Context()); err == nil {
						t.Fatal("two clients hold the lock")
					}
					app.Unlock(t, waiter)
					expect.NothingLeft(t, nodes)
				})
			}
		}
	})
}
