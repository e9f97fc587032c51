package faults

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/rueidis"
)

// The clients connect to a DNS name. After a failover, this name resolves to the new master, but all existing
// connections still lead to the old master. Each client nevertheless acquires a lock at its first attempt. Clients that
// wait for a lock still acquire it in turn.
func TestFailoverBehindAName(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		suite.Must(t, s[1].Follow(s[0]))
		proxy := protocoltest.NewProxy(t, s[0].Addr())
		idle := make(map[string]*redlatch.Locker)
		var mu sync.Mutex
		var turns []string // guarded by mu
		ctx, cancel := context.WithCancel(t.Context())
		var group sync.WaitGroup
		defer group.Wait()
		defer cancel()
		for _, driver := range app.SubscribingDrivers {
			idle[driver] = app.ClosingLocker(t, redlatch.New(app.Drivers[driver](t, proxy.Addr())))
			m := idle[driver].NewMutex("before", app.LongTimeout)
			app.Lock(t, m)
			app.Unlock(t, m)
			busy := app.ClosingLocker(t, redlatch.New(app.Drivers[driver](t, proxy.Addr()))).NewMutex("lock", app.ShortExpiry)
			group.Go(func() {
				for ctx.Err() == nil {
					if err := busy.Lock(ctx); err != nil {
						if ctx.Err() == nil {
							t.Errorf("%s: Lock: %v", driver, err)
						}
						return
					}
					mu.Lock()
					turns = append(turns, driver)
					mu.Unlock()
					busy.Unlock(ctx) // fails if the lock was lost in the failover
				}
			})
		}
		awaitTurns := func() {
			t.Helper()
			mu.Lock()
			turns = nil
			mu.Unlock()
			expect.Eventually(t, "three rounds in which the clients acquire the lock in the same order", func() bool {
				mu.Lock()
				defer mu.Unlock()
				n := len(app.SubscribingDrivers)
				last := turns[max(0, len(turns)-3*n):]
				return len(last) == 3*n && slices.Equal(last[:2*n], last[n:]) && len(slices.Compact(slices.Sorted(slices.Values(last[:n])))) == n
			})
		}
		awaitTurns()

		suite.Must(t, s[1].Promote())
		suite.Must(t, s[0].Follow(s[1]))
		proxy.Redirect(s[1].Addr())
		// Make the idle clients wait for a held lock. Waiting clients subscribe to notifications, so this checks that
		// their subscriptions reach the new master.
		holder := app.Locker(t, s[1:]).NewMutex("held", app.LongTimeout)
		app.Lock(t, holder)
		results := make(chan error, len(idle))
		for driver, l := range idle {
			if err := l.NewMutex("after, by "+driver, app.LongTimeout).TryLock(suite.Context(t)); err != nil {
				t.Errorf("%s: TryLock: %v", driver, err)
			}
			impatient := suite.Context(t) // a call without a deadline would outwait the pause after the failover
			group.Go(func() { results <- l.Do(impatient, "held", app.NoWork, app.LongTimeout) })
		}
		expect.Eventually(t, "the new master notifies all waiting clients", func() bool {
			channels, err := redis.Strings(s[1].Do("PUBSUB", "CHANNELS", "redlatch-*"))
			return err == nil && len(channels) == 2*len(app.SubscribingDrivers)
		})
		app.Unlock(t, holder)
		for range idle {
			suite.Must(t, <-results)
		}
		awaitTurns()
	})
}

// If a client gets the address of the master from a Sentinel, it can acquire locks again after the master has failed.
func TestFailoverBySentinel(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		suite.Must(t, s[1].Follow(s[0]))
		address := g.Sentinel(t, s[1], s[0])
		sentinel := goredis9.NewSentinelClient(&goredis9.Options{Addr: address})
		app.CloseAfter(t, sentinel)
		client := goredis9.NewFailoverClient(&goredis9.FailoverOptions{SentinelAddrs: []string{address}, MasterName: "mymaster"})
		app.CloseAfter(t, client)
		other := app.NewRueidis(t, rueidisclient.ClientOption{InitAddress: []string{address}, Sentinel: rueidisclient.SentinelOption{MasterSet: "mymaster"}})
		mutexes := []*redlatch.Mutex{
			app.ClosingLocker(t, redlatch.New(goredis.NewPool(client))).NewMutex("lock", app.MediumTimeout),
			app.ClosingLocker(t, redlatch.New(rueidis.NewPool(other))).NewMutex("lock", app.MediumTimeout),
		}
		useAll := func() {
			t.Helper()
			for _, m := range mutexes {
				app.Lock(t, m)
				app.Unlock(t, m)
			}
		}
		useAll()
		expect.Eventually(t, "the Sentinel lists the replica", func() bool {
			replicas, err := sentinel.Replicas(t.Context(), "mymaster").Result()
			return err == nil && len(replicas) == 1
		})
		suite.Must(t, s[0].RefuseConnections())
		expect.Eventually(t, "the Sentinel promotes the replica", func() bool {
			// Force the failover. Otherwise the Sentinel would wait 30 s before starting it.
			return sentinel.Failover(t.Context(), "mymaster").Err() == nil
		})
		useAll()
	})
}
