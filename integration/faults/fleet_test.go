package faults

import (
	"context"
	"net"
	"slices"
	"testing"

	goredis6 "github.com/go-redis/redis"
	goredis7 "github.com/go-redis/redis/v7"
	goredis8 "github.com/go-redis/redis/v8"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis6 "github.com/go-redsync/redsync/v4/redis/goredis"
	redsyncgoredis7 "github.com/go-redsync/redsync/v4/redis/goredis/v7"
	redsyncgoredis8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	redsyncgoredis9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/pool/valkeygo"
	dropin "github.com/redlatch/redlatch/redsync"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
	dropinvalkeygo "github.com/redlatch/redlatch/redsync/redis/valkeygo"
)

// An endpoint tells a client library how to reach one node of a lock.
type endpoint struct {
	addrs          []string // several addresses are a Redis Cluster
	master         string   // if not empty, the address is that of a Sentinel
	user, password string
}

// endpointOf returns the endpoint of one server, or of a Redis Cluster.
func endpointOf(nodes ...*servers.Server) (e endpoint) {
	for _, s := range nodes {
		e.addrs = append(e.addrs, s.Addr())
	}
	return e
}

// A fleet has one member for each way to connect redlatch to Redis.
type fleet []*member

// newFleet returns a fleet whose locks need a quorum of the nodes. Each member has Redis clients of its own, so it knows only
// what it has seen itself.
func newFleet(t *testing.T, nodes ...endpoint) fleet {
	b := fleetBuilder{t, nodes}
	f := fleet{
		native(b, "go-redis 9", openGoredis9, goredis.NewPool),
		native(b, "go-redis 9 with batches", openGoredis9, goredis.NewBatchingPool),
		native(b, "rueidis", openRueidis, rueidis.NewPool),
		native(b, "rueidis with batches", openRueidis, rueidis.NewBatchingPool),
		native(b, "valkey-go", openValkey, valkeygo.NewPool),
		native(b, "valkey-go with batches", openValkey, valkeygo.NewBatchingPool),
		dropIn(b, "go-redis 9", openGoredis9, dropingoredis9.NewPool),
		dropIn(b, "rueidis", openRueidiscompat, dropinrueidis.NewPool),
		dropIn(b, "valkey-go", openValkeycompat, dropinvalkeygo.NewPool),
		dropIn(b, "redsync's go-redis 9", openGoredis9, redsyncgoredis9.NewPool),
		dropIn(b, "redsync's rueidis", openRueidiscompat, redsyncrueidis.NewPool),
	}
	if len(nodes[0].addrs) > 1 {
		return f // see app.ClusterDrivers
	}
	f = append(f,
		native(b, "redigo", openRedigo[redigo.Pool], redigo.NewPool),
		native(b, "redigo with batches", openRedigo[redigo.Pool], redigo.NewBatchingPool),
		dropIn(b, "redigo", openRedigo[dropinredigo.Pool], dropinredigo.NewPool),
		dropIn(b, "go-redis 8", openGoredis8, dropingoredis8.NewPool),
		dropIn(b, "go-redis 8 with batches", openGoredis8, dropingoredis8.NewBatchingPool),
		dropIn(b, "redsync's redigo", openRedigo[redsyncredigo.Pool], redsyncredigo.NewPool),
		dropIn(b, "redsync's go-redis 8", openGoredis8, redsyncgoredis8.NewPool),
		dropIn(b, "redsync's go-redis 7", openGoredis7, redsyncgoredis7.NewPool),
	)
	if nodes[0].user != "" {
		return f // go-redis 6 knows no users
	}
	return append(f, dropIn(b, "redsync's go-redis 6", openGoredis6, redsyncgoredis6.NewPool))
}

type fleetBuilder struct {
	t     *testing.T
	nodes []endpoint
}

// native returns a member that uses the API of redlatch.
func native[C any](b fleetBuilder, name string, open func(*testing.T, endpoint) C, newPool func(C) pool.Pool) *member {
	var pools []pool.Pool
	for _, e := range b.nodes {
		pools = append(pools, newPool(open(b.t, e)))
	}
	return &member{name: name, locker: abandoningLocker(b.t, redlatch.New(pools...))}
}

// dropIn returns a member that uses the drop-in replacement for redsync.
func dropIn[C any](b fleetBuilder, name string, open func(*testing.T, endpoint) C, newPool func(C) redsyncredis.Pool) *member {
	var pools []redsyncredis.Pool
	for _, e := range b.nodes {
		pools = append(pools, newPool(open(b.t, e)))
	}
	return &member{name: "the drop-in on " + name, redsync: dropin.New(pools...)}
}

func openGoredis9(t *testing.T, e endpoint) goredis9.UniversalClient {
	c := goredis9.NewUniversalClient(&goredis9.UniversalOptions{Addrs: slices.Clone(e.addrs), MasterName: e.master, Username: e.user, Password: e.password})
	app.CloseAfter(t, c)
	return c
}

func openGoredis8(t *testing.T, e endpoint) goredis8.UniversalClient {
	c := goredis8.NewUniversalClient(&goredis8.UniversalOptions{Addrs: slices.Clone(e.addrs), MasterName: e.master, Username: e.user, Password: e.password})
	app.CloseAfter(t, c)
	return c
}

func openGoredis7(t *testing.T, e endpoint) goredis7.UniversalClient {
	c := goredis7.NewUniversalClient(&goredis7.UniversalOptions{Addrs: slices.Clone(e.addrs), MasterName: e.master, Username: e.user, Password: e.password})
	app.CloseAfter(t, c)
	return c
}

func openGoredis6(t *testing.T, e endpoint) *goredis6.Client {
	c := goredis6.NewUniversalClient(&goredis6.UniversalOptions{Addrs: slices.Clone(e.addrs), MasterName: e.master})
	app.CloseAfter(t, c)
	return c.(*goredis6.Client) // redsync's pool takes no Cluster client
}

func openRueidis(t *testing.T, e endpoint) rueidisclient.Client {
	return app.NewRueidis(t, rueidisclient.ClientOption{
		InitAddress: slices.Clone(e.addrs), Sentinel: rueidisclient.SentinelOption{MasterSet: e.master}, Username: e.user, Password: e.password,
	})
}

func openRueidiscompat(t *testing.T, e endpoint) rueidiscompat.Cmdable {
	return rueidiscompat.NewAdapter(openRueidis(t, e))
}

func openValkey(t *testing.T, e endpoint) valkey.Client {
	return app.NewValkey(t, valkey.ClientOption{
		InitAddress: slices.Clone(e.addrs), Sentinel: valkey.SentinelOption{MasterSet: e.master}, Username: e.user, Password: e.password,
	})
}

// A valkeyAdapter stands in for that of the module valkeycompat, which this module does not require.
type valkeyAdapter struct{ client valkey.Client }

func (a valkeyAdapter) Client() valkey.Client { return a.client }

func openValkeycompat(t *testing.T, e endpoint) dropinvalkeygo.Cmdable {
	return valkeyAdapter{openValkey(t, e)}
}

// openRedigo returns a *redis.Pool as the interface P, which each driver declares for itself.
func openRedigo[P any](t *testing.T, e endpoint) P {
	dial := func(ctx context.Context) (redis.Conn, error) {
		addr, err := e.masterAddr(ctx)
		if err != nil {
			return nil, err
		}
		return redis.DialContext(ctx, "tcp", addr, redis.DialUsername(e.user), redis.DialPassword(e.password))
	}
	return any(app.Closing(t, &redis.Pool{MaxIdle: 10, DialContext: dial})).(P)
}

// masterAddr returns the address of the server. redigo leaves it to the program to ask a Sentinel.
func (e endpoint) masterAddr(ctx context.Context) (string, error) {
	if e.master == "" {
		return e.addrs[0], nil
	}
	sentinel, err := redis.DialContext(ctx, "tcp", e.addrs[0])
	if err != nil {
		return "", err
	}
	defer sentinel.Close()
	found, err := redis.Strings(redis.DoContext(sentinel, ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", e.master))
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(found[0], found[1]), nil
}
