package locking

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropinredis "github.com/redlatch/redlatch/redsync/redis"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
	dropinvalkey "github.com/redlatch/redlatch/redsync/redis/valkeygo"
)

// A route leads a client of the user "locks" to its servers.
type route struct {
	addrs  []string                // several addresses are a Redis Cluster
	master string                  // if it is not empty, the address is that of a Sentinel
	hook   goredis9.Hook           // for go-redis, or nil
	tap    func(net.Conn) net.Conn // wraps each connection
}

// A notifiedClient creates a client, and returns its pools for redlatch and for the drop-in.
type notifiedClient func(t *testing.T, r route) (pool.Pool, dropinredis.Pool)

// notifiedClients contains the kinds of clients that receive notifications. Versions of go-redis before 9 receive none.
var notifiedClients = map[string]notifiedClient{
	"go-redis 9": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		return goredisPools(r.goredis(t, goredis9.UniversalOptions{}))
	},
	"go-redis 9 with ContextTimeoutEnabled": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		return goredisPools(r.goredis(t, goredis9.UniversalOptions{ContextTimeoutEnabled: true}))
	},
	batchingDriver: func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		c := r.goredis(t, goredis9.UniversalOptions{})
		return goredis.NewBatchingPool(c), dropingoredis9.NewBatchingPool(c)
	},
	"go-redis 9 in a wrapper": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		return goredisPools(&struct{ goredis9.UniversalClient }{r.goredis(t, goredis9.UniversalOptions{})})
	},
	"AutoPipeliner": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		pipeliner, err := r.goredis(t, goredis9.UniversalOptions{}).AutoPipeline()
		suite.Must(t, err)
		return goredisPools(pipeliner)
	},
	"redigo": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		dial := redis.DialContextFunc(r.dialer(t))
		p := app.Closing(t, &redis.Pool{MaxIdle: 10, Dial: func() (redis.Conn, error) {
			return redis.Dial("tcp", r.addrs[0], dial, redis.DialUsername("locks"), redis.DialPassword("password"))
		}})
		return redigo.NewPool(p), dropinredigo.NewPool(p)
	},
	"rueidis": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		c := app.NewRueidis(t, rueidisclient.ClientOption{
			InitAddress: r.addrs, Sentinel: rueidisclient.SentinelOption{MasterSet: r.master},
			Username: "locks", Password: "password", DialCtxFn: r.rueidisDialer(t),
		})
		return rueidis.NewPool(c), dropinrueidis.NewPool(rueidiscompat.NewAdapter(c))
	},
	"valkey-go": func(t *testing.T, r route) (pool.Pool, dropinredis.Pool) {
		c := app.NewValkey(t, valkey.ClientOption{
			InitAddress: r.addrs, Sentinel: valkey.SentinelOption{MasterSet: r.master},
			Username: "locks", Password: "password", DialCtxFn: r.rueidisDialer(t),
		})
		return valkeygo.NewPool(c), dropinvalkey.NewPool(valkeyAdapter{c})
	},
}

// suits reports whether the named client can use r. Redigo supports neither Sentinel nor Redis Cluster.
func (r route) suits(client string) bool {
	return client != "redigo" || (len(r.addrs) == 1 && r.master == "")
}

func goredisPools(c goredis9.UniversalClient) (pool.Pool, dropinredis.Pool) {
	return goredis.NewPool(c), dropingoredis9.NewPool(c)
}

func (r route) goredis(t *testing.T, o goredis9.UniversalOptions) goredis9.UniversalClient {
	o.Addrs, o.MasterName, o.Dialer = r.addrs, r.master, r.dialer(t)
	o.Username, o.Password, o.ReadTimeout = "locks", "password", suite.Timeout
	c := goredis9.NewUniversalClient(&o)
	app.CloseAfter(t, c)
	if r.hook != nil {
		c.AddHook(r.hook)
	}
	return c
}

func (r route) dialer(t *testing.T) func(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := r.rueidisDialer(t)
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		return dial(ctx, addr, new(net.Dialer), nil)
	}
}

func (r route) rueidisDialer(t *testing.T) func(context.Context, string, *net.Dialer, *tls.Config) (net.Conn, error) {
	dial := app.DialDuring(t)
	return func(ctx context.Context, addr string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
		conn, err := dial(ctx, addr, dialer, nil)
		if err != nil {
			return nil, err
		}
		return r.tap(conn), nil
	}
}

type valkeyAdapter struct{ client valkey.Client }

func (a valkeyAdapter) Client() valkey.Client { return a.client }
