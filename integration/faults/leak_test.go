package integration

import (
	"runtime"
	"slices"
	"testing"

	"github.com/redlatch/redlatch/integration/servers"
)

const (
	cycles = 250 // one cycle calls Lock, Extend and Unlock

	// maxGrowth limits how much the number of goroutines or connections can grow during a test, regardless of the
	// number of cycles. Some growth is normal, because a client needs some goroutines and connections for each node. It
	// also needs goroutines and connections for the commands that it has already sent to a hanging node.
	maxGrowth = 40
)

// onNodesSequentially is like onNodes, but its tests do not run in parallel, because they count the goroutines of the
// whole program. The tests run on only one server version, because the version does not affect the number of
// goroutines.
func onNodesSequentially(t *testing.T, numbers []int, test func(t *testing.T, nodes []*servers.Server)) {
	t.Helper()
	needServers(t)
	g := engine.Lease(t, oldestAndNewest[1])
	for _, n := range numbers {
		t.Run(caseName(n), func(t *testing.T) { test(t, g.Nodes(t, n)) })
	}
}

// One Mutex is used many times while a node hangs. The test ends before the node timeout has passed, so the commands
// for this node wait in a queue. Goroutines and connections do not accumulate.
func TestOneMutexManyTimesWithOneNodePaused(t *testing.T) {
	onNodesSequentially(t, unlessShort(threeAndFive, 3), func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lock(t, m)
		unlock(t, m)
		nothingLeft(t, nodes)
		last := len(nodes) - 1
		connections := maxConnections(t, nodes)
		goroutines := runtime.NumGoroutine()
		all(t, nodes[last:], paused.begin)
		for range cycles {
			lock(t, m)
			extend(t, m)
			unlock(t, m)
			wantNoGoroutineLeak(t, goroutines)
		}
		wantNoConnectionLeak(t, nodes[:last], connections)
		all(t, nodes[last:], paused.end)
		nothingLeftForGood(t, nodes)
		wantNoConnectionLeak(t, nodes, connections)
	})
}

// While a node hangs, the test locks and unlocks many times, each time with a new Mutex. After the node timeout, the
// Locker treats the node as unresponsive for all of its mutexes. From then on, goroutines and connections do not
// accumulate.
func TestManyMutexesWithOneNodePaused(t *testing.T) {
	onNodesSequentially(t, unlessShort(threeAndFive, 3), func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		cycle := func() {
			m := l.NewMutex("lock", shortTimeout)
			lock(t, m)
			extend(t, m)
			unlock(t, m)
		}
		cycle()
		nothingLeft(t, nodes)
		last := len(nodes) - 1
		connections := maxConnections(t, nodes)
		goroutines := runtime.NumGoroutine()
		all(t, nodes[last:], paused.begin)
		for range cycles {
			cycle()
		}
		eventually(t, "few goroutines", func() bool {
			cycle()
			return runtime.NumGoroutine() <= goroutines+maxGrowth
		})
		for range cycles {
			cycle()
			wantNoGoroutineLeak(t, goroutines+maxGrowth) // goroutines of earlier cycles may still be running
		}
		wantNoConnectionLeak(t, nodes[:last], connections)
		all(t, nodes[last:], paused.end)
		nothingLeftForGood(t, nodes)
		wantNoConnectionLeak(t, nodes, connections)

		eventually(t, "a lock on the node that works again", func() bool {
			m := l.NewMutex("lock", longTimeout)
			lock(t, m)
			defer unlock(t, m)
			extend(t, m)
			return keys(nodes[last]) == 1
		})
		nothingLeftForGood(t, nodes)
	})
}

func wantNoGoroutineLeak(t *testing.T, before int) {
	t.Helper()
	if runtime.NumGoroutine() > before+maxGrowth {
		runtime.GC() // while the garbage collector frees the stacks of ended goroutines, these goroutines count again
	}
	if now := runtime.NumGoroutine(); now > before+maxGrowth {
		t.Fatalf("got %d goroutines, want not many more than the %d before", now, before)
	}
}

// maxConnections returns the highest connection count among the nodes.
func maxConnections(t *testing.T, nodes []*servers.Server) int {
	t.Helper()
	most := 0
	for _, s := range nodes {
		most = max(most, clients(t, s))
	}
	return most
}

func wantNoConnectionLeak(t *testing.T, nodes []*servers.Server, before int) {
	t.Helper()
	eventually(t, "few connections", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool { return clients(t, s) > before+maxGrowth })
	})
}
