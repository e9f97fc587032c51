package app

import (
	"context"
	"errors"
	"net"
	"testing"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

// RedigoPool returns a pool of connections to s. The connections have no timeouts. They are closed when the test ends.
func RedigoPool(t testing.TB, s *servers.Server) *redis.Pool {
	return Closing(t, &redis.Pool{
		MaxIdle: 10,
		Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", s.Addr()) },
	})
}

// RedigoContextPool is like RedigoPool, but an attempt to connect ends when its context is cancelled.
func RedigoContextPool(t testing.TB, s *servers.Server) *redis.Pool {
	return Closing(t, &redis.Pool{
		MaxIdle:     10,
		DialContext: func(ctx context.Context) (redis.Conn, error) { return redis.DialContext(ctx, "tcp", s.Addr()) },
	})
}

// Closing arranges for p and all its connections to be closed when the test ends. After that, p opens no new
// connections. Otherwise a Locker that the test has not closed could send commands to a server that another test uses.
func Closing(t testing.TB, p *redis.Pool) *redis.Pool {
	ended, end := context.WithCancel(context.Background())
	t.Cleanup(func() {
		end()
		p.Close()
	})
	open := func(dial func() (redis.Conn, error)) (redis.Conn, error) {
		if ended.Err() != nil {
			return nil, errors.New("the test has ended")
		}
		conn, err := dial()
		if err == nil {
			context.AfterFunc(ended, func() { conn.Close() })
		}
		return conn, err
	}
	if dial := p.Dial; dial != nil {
		p.Dial = func() (redis.Conn, error) { return open(dial) }
	}
	if dial := p.DialContext; dial != nil {
		p.DialContext = func(ctx context.Context) (redis.Conn, error) {
			return open(func() (redis.Conn, error) { return dial(ctx) })
		}
	}
	return p
}

// Pools returns a redigo pool for each node.
func Pools(t testing.TB, nodes []*servers.Server) []pool.Pool {
	var pools []pool.Pool
	for _, s := range nodes {
		pools = append(pools, redigo.NewPool(RedigoPool(t, s)))
	}
	return pools
}

// PoolsOfUser returns a pool of the user "locks" for each client library. Several addresses are a Redis Cluster. If
// master is not empty, the address is that of a Sentinel.
func PoolsOfUser(t *testing.T, addrs []string, master string) map[string]pool.Pool {
	t.Helper()
	const user, password = "locks", "password"
	v9 := goredis9.NewUniversalClient(&goredis9.UniversalOptions{Addrs: addrs, MasterName: master, Username: user, Password: password, ReadTimeout: suite.Timeout})
	CloseAfter(t, v9)
	v8 := goredis8.NewUniversalClient(&goredis8.UniversalOptions{Addrs: addrs, MasterName: master, Username: user, Password: password, ReadTimeout: suite.Timeout})
	CloseAfter(t, v8)
	r := NewRueidis(t, rueidisclient.ClientOption{InitAddress: addrs, Sentinel: rueidisclient.SentinelOption{MasterSet: master}, Username: user, Password: password})
	v := NewValkey(t, valkey.ClientOption{InitAddress: addrs, Sentinel: valkey.SentinelOption{MasterSet: master}, Username: user, Password: password})
	pools := map[string]pool.Pool{
		"go-redis 9": goredis.NewPool(v9), "go-redis 8": NodeOf(dropingoredis8.NewPool(v8)),
		"rueidis": rueidis.NewPool(r), "valkey-go": valkeygo.NewPool(v),
	}
	if len(addrs) > 1 {
		return pools // redigo has no cluster client
	}
	addr := addrs[0]
	if master != "" { // redigo leaves it to the program to ask the Sentinel
		sentinel := goredis9.NewSentinelClient(&goredis9.Options{Addr: addr})
		defer sentinel.Close()
		found, err := sentinel.GetMasterAddrByName(t.Context(), master).Result()
		suite.Must(t, err)
		addr = net.JoinHostPort(found[0], found[1])
	}
	pools["redigo"] = redigo.NewPool(Closing(t, &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", addr, redis.DialUsername(user), redis.DialPassword(password))
	}}))
	return pools
}
