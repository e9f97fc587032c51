package app

import (
	"io"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropinredis "github.com/redlatch/redlatch/redsync/redis"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// A Driver returns a pool for the server at addr.
type Driver = func(t testing.TB, addr string) pool.Pool

// Drivers contains a Driver for each client library and configuration. The clients have their default timeouts.
var Drivers = newDrivers(0)

// PatientDrivers is for tests that expect an answer to each command. On a busy machine, an answer can take longer than the
// client's default timeout.
var PatientDrivers = newDrivers(time.Hour)

// newDrivers gives the clients a read timeout, and 0 selects each library's default. Redigo always waits without a limit.
func newDrivers(readTimeout time.Duration) map[string]Driver {
	newRueidis := func(t testing.TB, addr string) rueidisclient.Client {
		return NewRueidis(t, rueidisclient.ClientOption{InitAddress: []string{addr}, ConnWriteTimeout: readTimeout})
	}
	return map[string]Driver{
		"redigo": func(t testing.TB, addr string) pool.Pool {
			return redigo.NewPool(Closing(t, &redis.Pool{
				MaxIdle: 10,
				Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", addr) },
			}))
		},
		"go-redis 9": func(t testing.TB, addr string) pool.Pool {
			c := goredis9.NewClient(&goredis9.Options{Addr: addr, ReadTimeout: readTimeout})
			CloseAfter(t, c)
			return goredis.NewPool(c)
		},
		"go-redis 9 with ContextTimeoutEnabled": func(t testing.TB, addr string) pool.Pool {
			c := goredis9.NewClient(&goredis9.Options{Addr: addr, ReadTimeout: readTimeout, ContextTimeoutEnabled: true})
			CloseAfter(t, c)
			return NodeOf(dropingoredis9.NewPool(c))
		},
		"go-redis 9 with batches": func(t testing.TB, addr string) pool.Pool {
			c := goredis9.NewClient(&goredis9.Options{Addr: addr, ReadTimeout: readTimeout})
			CloseAfter(t, c)
			return NodeOf(dropingoredis9.NewBatchingPool(c))
		},
		"go-redis 8": func(t testing.TB, addr string) pool.Pool {
			c := goredis8.NewClient(&goredis8.Options{Addr: addr, ReadTimeout: readTimeout})
			CloseAfter(t, c)
			return NodeOf(dropingoredis8.NewPool(c))
		},
		"rueidis": func(t testing.TB, addr string) pool.Pool {
			return rueidis.NewPool(newRueidis(t, addr))
		},
		"rueidiscompat": func(t testing.TB, addr string) pool.Pool {
			return NodeOf(dropinrueidis.NewPool(rueidiscompat.NewAdapter(newRueidis(t, addr))))
		},
		"valkey-go": func(t testing.TB, addr string) pool.Pool {
			return valkeygo.NewPool(NewValkey(t, valkey.ClientOption{InitAddress: []string{addr}, ConnWriteTimeout: readTimeout}))
		},
	}
}

// RueidisOf returns a rueidis client with default options for the server at addr.
func RueidisOf(t testing.TB, addr string) rueidisclient.Client {
	return NewRueidis(t, rueidisclient.ClientOption{InitAddress: []string{addr}})
}

// CloseAfter closes c when the test ends.
func CloseAfter(t testing.TB, c io.Closer) { t.Cleanup(func() { c.Close() }) }

// NodeOf converts a pool of the drop-in replacement to a pool.Pool.
func NodeOf(p dropinredis.Pool) pool.Pool { return p.(pool.Pool) }

// SubscribingDrivers lists the drivers whose subscriptions are tested. Other drivers for the same client libraries
// share the subscription code, so they need no separate test.
var SubscribingDrivers = []string{"redigo", "go-redis 9", "rueidis", "valkey-go"}

// ClusterDrivers lists the drivers that support a Redis Cluster of each version.
var ClusterDrivers = []string{"go-redis 9", "rueidis", "valkey-go"}
