package integration

import (
	"io"
	"maps"
	"slices"
	"testing"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropinredis "github.com/redlatch/redlatch/redsync/redis"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// drivers contains a function for each client library and configuration. The function returns a pool for the server at
// addr. The tests use the newest version of each library.
var drivers = map[string]func(t testing.TB, addr string) pool.Pool{
	"redigo": func(t testing.TB, addr string) pool.Pool {
		return redigo.NewPool(closing(t, &redis.Pool{
			MaxIdle: 10,
			Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", addr) },
		}))
	},
	"go-redis 9": func(t testing.TB, addr string) pool.Pool {
		c := goredis9.NewClient(&goredis9.Options{Addr: addr})
		closeAfter(t, c)
		return goredis.NewPool(c)
	},
	"go-redis 9 with ContextTimeoutEnabled": func(t testing.TB, addr string) pool.Pool {
		c := goredis9.NewClient(&goredis9.Options{Addr: addr, ContextTimeoutEnabled: true})
		closeAfter(t, c)
		return nodeOf(dropingoredis9.NewPool(c))
	},
	"go-redis 9 with batches": func(t testing.TB, addr string) pool.Pool {
		c := goredis9.NewClient(&goredis9.Options{Addr: addr})
		closeAfter(t, c)
		return nodeOf(dropingoredis9.NewBatchingPool(c))
	},
	"go-redis 8": func(t testing.TB, addr string) pool.Pool {
		c := goredis8.NewClient(&goredis8.Options{Addr: addr})
		closeAfter(t, c)
		return nodeOf(dropingoredis8.NewPool(c))
	},
	"rueidis": func(t testing.TB, addr string) pool.Pool {
		return rueidis.NewPool(rueidisOf(t, addr))
	},
	"rueidiscompat": func(t testing.TB, addr string) pool.Pool {
		return nodeOf(dropinrueidis.NewPool(rueidiscompat.NewAdapter(rueidisOf(t, addr))))
	},
	"valkey-go": func(t testing.TB, addr string) pool.Pool {
		return valkeygo.NewPool(newValkey(t, valkey.ClientOption{InitAddress: []string{addr}}))
	},
}

func rueidisOf(t testing.TB, addr string) rueidisclient.Client {
	return newRueidis(t, rueidisclient.ClientOption{InitAddress: []string{addr}})
}

func closeAfter(t testing.TB, c io.Closer) { t.Cleanup(func() { c.Close() }) }

// nodeOf converts a pool of the drop-in replacement to a pool.Pool.
func nodeOf(p dropinredis.Pool) pool.Pool { return p.(pool.Pool) }

// subscribingDrivers lists the drivers whose subscriptions are tested. Other drivers for the same client libraries
// share the subscription code, so they need no separate test.
var subscribingDrivers = []string{"redigo", "go-redis 9", "rueidis", "valkey-go"}

// Every driver fulfils the contract of pool.Pool, even if the network fails. To save time, each driver is tested on
// just one server version, except for redigo, which is tested on all versions.
func TestConformance(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		addr := g.Nodes(t, 1)[0].Addr()
		for i, name := range slices.Sorted(maps.Keys(drivers)) {
			if name != "redigo" && !testing.Short() && images[i%len(images)] != g.Image() {
				continue
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				pooltest.RunNetwork(t, addr, drivers[name])
			})
			if slices.Contains(subscribingDrivers, name) {
				t.Run("listening/"+name, func(t *testing.T) {
					t.Parallel()
					pooltest.RunListening(t, addr, drivers[name])
				})
			}
		}
	})
}
