package locking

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
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// waitForQueue waits until n clients are in the wait queue of every node. If the last argument is true, all n clients
// must have subscribed to notifications. If it is false, all of them must be polling.
func waitForQueue(t *testing.T, nodes []*servers.Server, n int, notified bool) {
	t.Helper()
	expect.Eventually(t, "all clients are in the wait queue", func() bool {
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
	holder := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
	app.LockOnAll(t, holder, nodes)
	ctx, cancel := context.WithTimeout(context.Background(), suite.ContentionTimeout)
	defer cancel()
	var holding, sum atomic.Int32
	got := make([]int, lockers)
	var group sync.WaitGroup
	for i := range lockers {
		m := app.ClosingLocker(t, app.Locker(t, nodes)).NewMutex("lock", option)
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
	app.Unlock(t, holder)
	group.Wait()
	return got
}

// Clients that contend for a lock acquire it about equally often. The test tolerates two outliers, because a connection
// can stall on a busy machine. But each client acquires the lock at least once.
func TestTurnsAreEqual(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		const each = 12
		got := takeTurns(t, nodes, app.LongTimeout, 16, 16*each, func() {})
		behind := 0
		for _, n := range got {
			if n < each/2 || n > 2*each {
				behind++
			}
		}
		if behind > 2 || slices.Min(got) == 0 {
			t.Errorf("got %v turns, want about %d each", got, each)
		}
		expect.NothingLeft(t, nodes)
	})
}

// Waiting clients acquire the lock even if the server closes their subscriptions. The test closes the subscriptions
// while the clients wait, and again whenever a client acquires the lock.
func TestTurnsWithBrokenSubscriptions(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		kill := admin.Command("CLIENT", "KILL", "TYPE", "pubsub")
		holder := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, holder, nodes)
		var group sync.WaitGroup
		for range 3 {
			m := app.ClosingLocker(t, app.Locker(t, nodes)).NewMutex("lock", app.LongTimeout)
			done := app.LockInBackground(t, m)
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
		admin.All(t, nodes, kill)
		app.Unlock(t, holder)
		group.Wait()
		expect.NothingLeft(t, nodes)
		takeTurns(t, nodes, app.LongTimeout, 4, 20, func() { admin.All(t, nodes, kill) })
		expect.NothingLeft(t, nodes)
	})
}

// Every driver that supports subscriptions delivers notifications to waiting clients.
func TestWaiterIsNotified(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, name := range app.SubscribingDrivers {
			t.Run(name, func(t *testing.T) {
				nodes := g.Nodes(t, 1)
				holder := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
				app.Lock(t, holder)
				m := app.ClosingLocker(t, redlatch.New(app.Drivers[name](t, nodes[0].Addr()))).NewMutex("lock", app.LongTimeout, locktest.WithRetryDelay(time.Hour))
				done := app.LockInBackground(t, m)
				waitForQueue(t, nodes, 1, true)
				app.Unlock(t, holder)
				if err := <-done; err != nil {
					t.Fatalf("Lock: %v", err)
				}
				expect.Held(t, nodes, "lock", m.Value())
				app.Unlock(t, m)
				expect.NothingLeft(t, nodes)
			})
		}
	})
}

// If a Redis user has no permission to subscribe or to publish, its clients join the wait queue as polling clients, and still
// acquire the lock. TestHandoffWithoutNotifications of package line checks how soon, in virtual time.
func TestWaiterThatCannotBeNotified(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		for _, rules := range [][]any{
			{"~*", "&*", "+@all", "-publish"},
			{"~*", "&*", "+@all", "-subscribe"},
			{"~*", "&*", "+@all", "-publish", "-subscribe"},
			{"~*", "resetchannels", "+@all"},
		} {
			if !admin.Enforces(nodes[0], rules) {
				continue
			}
			holder, m := lockerAs(t, nodes, rules).NewMutex("lock", app.LongTimeout), lockerAs(t, nodes, rules).NewMutex("lock", app.LongTimeout)
			app.LockOnAll(t, holder, nodes)
			done := app.LockInBackground(t, m)
			waitForQueue(t, nodes, 1, false)
			app.Unlock(t, holder)
			if err := <-done; err != nil {
				t.Fatalf("%v: Lock: %v", rules, err)
			}
			app.Unlock(t, m)
			expect.NothingLeft(t, nodes)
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
	return app.ClosingLocker(t, redlatch.New(all...))
}
