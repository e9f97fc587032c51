package faults

import (
	"runtime"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// One Mutex is used many times while a node hangs. The test ends before the node timeout has passed, so the commands
// for this node wait in a queue. Goroutines and connections do not accumulate.
func TestOneMutexManyTimesWithOneNodePaused(t *testing.T) {
	suite.OnNodesSequentially(t, suite.UnlessShort(suite.ThreeAndFive, 3), func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.Lock(t, m)
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
		last := len(nodes) - 1
		connections := admin.MaxConnections(t, nodes)
		goroutines := runtime.NumGoroutine()
		admin.All(t, nodes[last:], admin.Paused.Begin)
		for range expect.Cycles {
			app.Lock(t, m)
			app.Extend(t, m)
			app.Unlock(t, m)
			expect.NoGoroutineLeak(t, goroutines)
		}
		expect.NoConnectionLeak(t, nodes[:last], connections)
		admin.All(t, nodes[last:], admin.Paused.End)
		expect.NothingLeftForGood(t, nodes)
		expect.NoConnectionLeak(t, nodes, connections)
	})
}

// While a node hangs, the test locks and unlocks many times, each time with a new Mutex. After the node timeout, the
// Locker treats the node as unresponsive for all of its mutexes. From then on, goroutines and connections do not
// accumulate.
func TestManyMutexesWithOneNodePaused(t *testing.T) {
	suite.OnNodesSequentially(t, suite.UnlessShort(suite.ThreeAndFive, 3), func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		cycle := func() {
			m := l.NewMutex("lock", app.ShortTimeout)
			app.Lock(t, m)
			app.Extend(t, m)
			app.Unlock(t, m)
		}
		cycle()
		expect.NothingLeft(t, nodes)
		last := len(nodes) - 1
		connections := admin.MaxConnections(t, nodes)
		goroutines := runtime.NumGoroutine()
		admin.All(t, nodes[last:], admin.Paused.Begin)
		for range expect.Cycles {
			cycle()
		}
		expect.Eventually(t, "few goroutines", func() bool {
			cycle()
			return runtime.NumGoroutine() <= goroutines+expect.MaxGrowth
		})
		for range expect.Cycles {
			cycle()
			expect.NoGoroutineLeak(t, goroutines+expect.MaxGrowth) // goroutines of earlier cycles may still be running
		}
		expect.NoConnectionLeak(t, nodes[:last], connections)
		admin.All(t, nodes[last:], admin.Paused.End)
		expect.NothingLeftForGood(t, nodes)
		expect.NoConnectionLeak(t, nodes, connections)

		expect.Eventually(t, "a lock on the node that works again", func() bool {
			m := l.NewMutex("lock", app.LongTimeout)
			app.Lock(t, m)
			defer app.Unlock(t, m)
			app.Extend(t, m)
			return admin.KeyCount(nodes[last]) == 1
		})
		expect.NothingLeftForGood(t, nodes)
	})
}
