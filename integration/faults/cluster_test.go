package faults

import (
	"fmt"
	"sync"
	"testing"
	"time"

	goredis9 "github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// Locks can be acquired, extended and released while a Redis Cluster moves their slot to another server.
func TestLocksInAMovingSlot(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		const tag, keys = "{06S}", 5000 // the hash slot of the tag is 0, which belongs to the first server
		nodes := g.Cluster(t, 3)
		admin.Do(t, nodes[0], "EVAL", "for i = 1, ARGV[1] do redis.call('SET', KEYS[1] .. i, 'v') end", 1, tag, keys)
		client := goredis9.NewClusterClient(&goredis9.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
		app.CloseAfter(t, client)
		pools := []pool.Pool{goredis.NewPool(client), app.Drivers["rueidis"](t, nodes[0].Addr()), app.Drivers["valkey-go"](t, nodes[0].Addr())}
		var lockers []*redlatch.Locker
		var held []*redlatch.Mutex
		for i := range 8 {
			lockers = append(lockers, app.ClosingLocker(t, redlatch.New(pools[i%len(pools)])))
			held = append(held, lockers[i].NewMutex(fmt.Sprint(tag, "held", i), app.LongTimeout))
			app.Lock(t, held[i])
		}

		var group sync.WaitGroup
		err := nodes[0].MoveSlot(0, nodes[1], keys/10, func() {
			group.Wait()
			if t.Failed() {
				t.FailNow()
			}
			for _, m := range held {
				app.Extend(t, m)
			}
			for i, l := range lockers {
				group.Go(func() { // this function runs while MoveSlot moves keys
					for _, name := range []int{i, i / 2} { // other clients also use the second lock
						m := l.NewMutex(fmt.Sprint(tag, "lock", name), app.LongTimeout)
						if err := m.Lock(suite.Context(t)); err != nil {
							t.Errorf("Lock: %v", err)
						} else if err := m.Unlock(suite.Context(t)); err != nil {
							t.Errorf("Unlock: %v", err)
						}
					}
				})
			}
		})
		group.Wait()
		suite.Must(t, err)
		for _, m := range held {
			app.Unlock(t, m)
		}
	})
}

// Calls with the restart guard wait while a Redis Cluster moves their slot. The new master begins a waiting period,
// although it has received the guard's record.
func TestRestartGuardInAMovingSlot(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		nodes := g.Cluster(t, 2)
		from, to := nodes[1], nodes[0]
		admin.SetUserInGuide(t, nodes...)
		suite.Must(t, app.AwaitVote(t, from, guardedPrefix+"before", time.Millisecond))
		pools := app.PoolsOfUser(t, []string{from.Addr(), to.Addr()}, "")
		var calls errgroup.Group
		call := func() {
			for _, driver := range app.ClusterDrivers {
				l := app.ClosingLocker(t, redlatch.New(pools[driver])).With(shortGuard, redlatch.WithPrefix("nightly-{redlatch}:"))
				hook, waits := app.WaitingHook()
				ctx := suite.Context(t)
				calls.Go(func() error { return l.Lead(ctx, driver, app.NoWork, hook) })
				select {
				case <-waits:
				case <-ctx.Done():
					t.Errorf("%s: the call does not wait: %v", driver, calls.Wait())
				}
			}
		}
		slot, moved := admin.Do(t, from, "CLUSTER", "KEYSLOT", admin.GuardKey).(int64), clockOf(t, from)
		suite.Must(t, from.MoveSlot(int(slot), to, 1, sync.OnceFunc(call)))
		suite.Must(t, calls.Wait())
		if since := admin.DataKeptSince(t, to); since <= moved {
			t.Errorf("the guard counts from %d ms before the move, want a time after it", moved-since)
		}
	})
}

// The last reader frees its lock while a Redis Cluster moves the slot, although its script empties a key.
func TestLastReaderLeavesAMovingSlot(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		const prefix = "nightly-{06S}" // the hash slot of the tag is 0, which belongs to the first server
		nodes := g.Cluster(t, 2)
		admin.SetUserInGuide(t, nodes...)
		pools := app.PoolsOfUser(t, []string{nodes[0].Addr(), nodes[1].Addr()}, "")
		held := make(map[string]*redlatch.Held)
		for _, driver := range app.ClusterDrivers {
			l := app.ClosingLocker(t, redlatch.New(pools[driver])).With(app.LongTimeout, redlatch.WithShared(), redlatch.WithPrefix(prefix+driver))
			held[driver] = app.HoldLock(t, l)
		}
		suite.Must(t, nodes[0].MoveSlot(0, nodes[1], 10, sync.OnceFunc(func() {
			for driver, h := range held {
				if err := h.Release(); err != nil {
					t.Errorf("%s: %v", driver, err)
				}
			}
		})))
		if left := admin.Do(t, nodes[1], "CLUSTER", "COUNTKEYSINSLOT", 0); left != int64(0) {
			t.Errorf("got %v keys after the move, want 0", left)
		}
	})
}
