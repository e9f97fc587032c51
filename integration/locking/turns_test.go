package integration

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// noPolling is like longTimeout, but a waiting client polls only if the servers cannot notify it.
func noPolling(m *redlatch.Mutex) {
	longTimeout(m)
	locktest.WithRetryDelay(time.Hour)(m)
}

// closingLocker arranges for l to be closed when the test ends, before its connections are closed.
func closingLocker(t *testing.T, l *redlatch.Locker) *redlatch.Locker {
	t.Cleanup(func() {
		if err := l.Close(testContext(t)); err != nil {
			t.Errorf("Close: %v", err)
		}
	})
	return l
}

// lockInBackground calls m.Lock in a goroutine, and returns the channel that receives its error.
func lockInBackground(t *testing.T, m *redlatch.Mutex) <-chan error {
	t.Helper()
	ctx := testContext(t)
	done := make(chan error, 1)
	go func() { done <- m.Lock(ctx) }()
	return done
}

// waitForQueue waits until n clients are in the wait queue of every node. If the last argument is true, all n clients
// must have subscribed to notifications. If it is false, all of them must be polling.
func waitForQueue(t *testing.T, nodes []*servers.Server, n int, notified bool) {
	t.Helper()
	eventually(t, "all clients are in the wait queue", func() bool {
		for _, s := range nodes {
			members, err := redis.Strings(s.Do("ZRANGE", queueKey, 0, -1))
			if err != nil || len(members) != n {
				return false
			}
			for _, member := range members {
				if strings.HasPrefix(member, " ") == notified {
					return false
				}
			}
		}
		return true
	})
}

// takeTurns makes several Lockers contend for one lock. It starts when all Lockers can receive notifications, and stops
// when they have acquired the lock the given number of times in total. The callback runs after each acquisition.
// takeTurns returns how often each Locker has acquired the lock.
func takeTurns(t *testing.T, nodes []*servers.Server, option redlatch.Option, lockers, turns int, do func()) []int {
	t.Helper()
	holder := locker(t, nodes).NewMutex("lock", longTimeout)
	lockOnAll(t, holder, nodes)
	ctx, cancel := context.WithTimeout(context.Background(), contentionTimeout)
	defer cancel()
	var holding, sum atomic.Int32
	got := make([]int, lockers)
	var group sync.WaitGroup
	for i := range lockers {
		m := closingLocker(t, locker(t, nodes)).NewMutex("lock", option)
		group.Go(func() {
			for int(sum.Load()) < turns {
				if err := m.Lock(ctx); err != nil {
					t.Errorf("Lock: %v", err)
					return
				}
				if n := holding.Add(1); n != 1 {
					t.Errorf("%d clients hold the lock, want 1", n)
				}
				got[i]++
				sum.Add(1)
				do()
				holding.Add(-1)
				if err := m.Unlock(t.Context()); err != nil {
					t.Errorf("Unlock: %v", err)
				}
			}
		})
	}
	waitForQueue(t, nodes, lockers, true)
	unlock(t, holder)
	group.Wait()
	return got
}

// Clients that contend for a lock acquire it about equally often. The test tolerates two outliers, because a connection
// can stall on a busy machine. But each client acquires the lock at least once.
func TestTurnsAreEqual(t *testing.T) {
	onNodesOf(t, oldestAndNewest, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		const each = 12
		got := takeTurns(t, nodes, noPolling, 16, 16*each, func() {})
		behind := 0
		for _, n := range got {
			if n < each/2 || n > 2*each {
				behind++
			}
		}
		if behind > 2 || slices.Min(got) == 0 {
			t.Errorf("got %v turns, want about %d each", got, each)
		}
		nothingLeft(t, nodes)
	})
}

// Waiting clients acquire the lock even if the server closes their subscriptions. The test closes the subscriptions
// while the clients wait, and again whenever a client acquires the lock.
func TestTurnsWithBrokenSubscriptions(t *testing.T) {
	onNodesOf(t, oldestAndNewest, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		kill := command("CLIENT", "KILL", "TYPE", "pubsub")
		holder := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, holder, nodes)
		var group sync.WaitGroup
		for range 3 {
			m := closingLocker(t, locker(t, nodes)).NewMutex("lock", longTimeout)
			done := lockInBackground(t, m)
			// The test does not check the order in which the clients acquire the lock, because the order depends on
			// which client resubscribes first.
			group.Go(func() {
				if err := <-done; err != nil {
					t.Errorf("Lock: %v", err)
				} else if err := m.Unlock(t.Context()); err != nil {
					t.Errorf("Unlock: %v", err)
				}
			})
		}
		waitForQueue(t, nodes, 3, true)
		all(t, nodes, kill)
		unlock(t, holder)
		group.Wait()
		nothingLeft(t, nodes)
		takeTurns(t, nodes, longTimeout, 4, 20, func() { all(t, nodes, kill) })
		nothingLeft(t, nodes)
	})
}

// Every driver that supports subscriptions delivers notifications to waiting clients.
func TestWaiterIsNotified(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, name := range subscribingDrivers {
			t.Run(name, func(t *testing.T) {
				nodes := g.Nodes(t, 1)
				holder := locker(t, nodes).NewMutex("lock", longTimeout)
				lock(t, holder)
				m := closingLocker(t, redlatch.New(drivers[name](t, nodes[0].Addr()))).NewMutex("lock", noPolling)
				done := lockInBackground(t, m)
				waitForQueue(t, nodes, 1, true)
				unlock(t, holder)
				if err := <-done; err != nil {
					t.Fatalf("Lock: %v", err)
				}
				held(t, nodes, "lock", m.Value())
				unlock(t, m)
				nothingLeft(t, nodes)
			})
		}
	})
}

// If a Redis user has no permission to subscribe or to publish, its clients poll. These clients still acquire the lock
// soon after its release.
func TestWaiterThatCannotBeNotified(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for _, rules := range [][]any{
			{"~*", "&*", "+@all", "-publish"},
			{"~*", "&*", "+@all", "-subscribe"},
			{"~*", "&*", "+@all", "-publish", "-subscribe"},
			{"~*", "resetchannels", "+@all"},
		} {
			if !enforces(nodes[0], rules) {
				continue
			}
			holder, m := lockerAs(t, nodes, rules).NewMutex("lock", longTimeout), lockerAs(t, nodes, rules).NewMutex("lock", noPolling)
			lockOnAll(t, holder, nodes)
			done := lockInBackground(t, m)
			waitForQueue(t, nodes, 1, false)
			unlock(t, holder)
			if err := <-done; err != nil {
				t.Fatalf("%v: Lock: %v", rules, err)
			}
			unlock(t, m)
			nothingLeft(t, nodes)
		}
	})
}

// lockerAs returns a Locker that connects as a Redis user with the given permissions.
func lockerAs(t *testing.T, nodes []*servers.Server, rules []any) *redlatch.Locker {
	t.Helper()
	var all []pool.Pool
	for _, s := range nodes {
		all = append(all, userPool(t, s, "limited", rules...))
	}
	return closingLocker(t, redlatch.New(all...))
}
