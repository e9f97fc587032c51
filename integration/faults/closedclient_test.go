package faults

import (
	"context"
	"slices"
	"strings"
	"testing"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"
	"go.uber.org/goleak"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// A closableDriver returns a pool, and the function that closes its client. Several addresses are a Redis Cluster.
type closableDriver func(t *testing.T, addrs ...string) (pool.Pool, func())

var closableDrivers = map[string]closableDriver{
	"redigo": func(t *testing.T, addrs ...string) (pool.Pool, func()) {
		p := app.Closing(t, &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addrs[0]) }})
		return redigo.NewPool(p), func() { p.Close() }
	},
	"go-redis 9": func(t *testing.T, addrs ...string) (pool.Pool, func()) {
		c := goredis9.NewUniversalClient(&goredis9.UniversalOptions{Addrs: addrs})
		app.CloseAfter(t, c)
		return goredis.NewPool(c), func() { c.Close() }
	},
	"go-redis 8": func(t *testing.T, addrs ...string) (pool.Pool, func()) {
		c := goredis8.NewUniversalClient(&goredis8.UniversalOptions{Addrs: addrs})
		app.CloseAfter(t, c)
		return app.NodeOf(dropingoredis8.NewPool(c)), func() { c.Close() }
	},
	"rueidis": func(t *testing.T, addrs ...string) (pool.Pool, func()) {
		c := app.NewRueidis(t, rueidisclient.ClientOption{InitAddress: addrs})
		return rueidis.NewPool(c), c.Close
	},
	"rueidiscompat": func(t *testing.T, addrs ...string) (pool.Pool, func()) {
		c := app.NewRueidis(t, rueidisclient.ClientOption{InitAddress: addrs})
		return app.NodeOf(dropinrueidis.NewPool(rueidiscompat.NewAdapter(c))), c.Close
	},
	"valkey-go": func(t *testing.T, addrs ...string) (pool.Pool, func()) {
		c := app.NewValkey(t, valkey.ClientOption{InitAddress: addrs})
		return valkeygo.NewPool(c), c.Close
	},
}

// A program has waited for a lock, and closes its Redis clients, but not its Locker.
func TestNoGoroutineOutlivesTheClient(t *testing.T) {
	suite.OnNodesSequentially(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		var clients [][]string
		for _, s := range nodes {
			clients = append(clients, []string{s.Addr()})
		}
		for name, open := range closableDrivers {
			subscribed := nodes
			if name == "go-redis 8" { // its calls poll
				subscribed = nil
			}
			t.Run(name, func(t *testing.T) { waitAndCloseClients(t, open, clients, subscribed) })
		}
		for _, s := range nodes {
			admin.Do(t, s, "ACL", "SETUSER", "default", "-subscribe")
			defer admin.Do(t, s, "ACL", "SETUSER", "default", "+@all")
		}
		for name, open := range closableDrivers {
			t.Run(name+" without subscriptions", func(t *testing.T) { waitAndCloseClients(t, open, clients, nil) })
		}
	})
}

func TestNoGoroutineOutlivesAClusterClient(t *testing.T) {
	suite.NeedServers(t)
	masters := suite.Engine.Lease(t, suite.OldestAndNewest[0]).Cluster(t, 3)
	for _, name := range []string{"go-redis 9", "rueidis", "valkey-go"} {
		t.Run(name, func(t *testing.T) {
			waitAndCloseClients(t, closableDrivers[name], [][]string{{masters[0].Addr(), masters[1].Addr()}}, masters)
		})
	}
}

// waitAndCloseClients opens a client for each list of addresses. It lets a call wait until the given servers have a
// subscription, closes the clients, and looks for goroutines.
func waitAndCloseClients(t *testing.T, open closableDriver, clients [][]string, subscribed []*servers.Server) {
	expect.Eventually(t, "no earlier subscription", func() bool {
		return !slices.ContainsFunc(subscribed, func(s *servers.Server) bool { return admin.SubscriptionsOn(t, s) > 0 })
	})
	before := goleak.IgnoreCurrent()
	var pools []pool.Pool
	var closers []func()
	for _, addrs := range clients {
		p, closeClient := open(t, addrs...)
		pools, closers = append(pools, p), append(closers, closeClient)
	}
	l := redlatch.New(pools...).With(app.LongTimeout)
	holder := l.NewMutex(t.Name())
	app.Lock(t, holder)
	hook, waits := app.WaitingHook()
	done := make(chan error, 1)
	go func() { done <- l.Do(suite.Context(t), t.Name(), func(context.Context) error { return nil }, hook) }()
	select {
	case <-waits:
	case err := <-done:
		t.Fatalf("Do has not waited: %v", err)
	}
	expect.Eventually(t, "a subscription on each server", func() bool {
		return !slices.ContainsFunc(subscribed, func(s *servers.Server) bool { return admin.SubscriptionsOn(t, s) == 0 })
	})
	app.Unlock(t, holder)
	suite.Must(t, <-done)
	for _, closeClient := range closers {
		closeClient()
	}
	wantNoGoroutineOfOurs(t, before)
}

// wantNoGoroutineOfOurs ignores the goroutines of the client libraries. A search lasts 0.4 s. Ten searches give a busy
// machine time, and still end before an idle subscription times out.
func wantNoGoroutineOfOurs(t *testing.T, before goleak.Option) {
	t.Helper()
	var err error
	for range 10 {
		if err = goleak.Find(before); err == nil || !strings.Contains(err.Error(), "created by github.com/redlatch/redlatch") {
			return
		}
	}
	t.Error(err)
}
