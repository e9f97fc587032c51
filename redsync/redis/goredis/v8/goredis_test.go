package goredis_test

import (
	"context"
	"net"
	"testing"
	"time"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/internal/dual/dualtest"
	"github.com/redlatch/redlatch/redsync/redis"
	"github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

// opened returns the node that uses c, and closes c when the test ends.
func opened(t testing.TB, c client.UniversalClient) pool.Pool {
	t.Cleanup(func() { c.Close() })
	return goredis.NewPool(c).(pool.Pool)
}

// greeted is like the opened helper, but first sends a PING. Some clients request the list of commands from the server
// before their first command. If that request goes unanswered, it triggers a data race in the client library. The PING
// makes the client fetch the list while the server still answers.
func greeted(t testing.TB, c client.UniversalClient) pool.Pool {
	if err := c.Ping(context.Background()).Err(); err != nil {
		t.Fatal(err)
	}
	return opened(t, c)
}

// plain returns a goredistest.Kind, a function that creates a client with the given options.
func plain(options client.Options) goredistest.Kind {
	return func(t testing.TB, addr string) pool.Pool {
		options := options                                  // the client keeps a pointer to its options
		options.Addr, options.ReadTimeout = addr, time.Hour // the default is too short for a busy machine
		return opened(t, client.NewClient(&options))
	}
}

var kinds = map[string]goredistest.Kind{
	"plain":      plain(client.Options{}),
	"retries":    plain(client.Options{MaxRetries: 3}),
	"no retries": plain(client.Options{MaxRetries: -1}),
	// After PoolSize failed dials, go-redis does not dial again for a second.
	"limited": plain(client.Options{PoolSize: 1, PoolTimeout: time.Minute, MaxRetries: -1, Dialer: goredistest.DialToTheEnd}),
	"batching": func(t testing.TB, addr string) pool.Pool {
		return goredis.NewBatchingPool(newClient(t, addr)).(pool.Pool)
	},
	"ring": func(t testing.TB, addr string) pool.Pool {
		return greeted(t, client.NewRing(&client.RingOptions{
			ReadTimeout: time.Hour,
			Addrs:       map[string]string{"shard": addr},
			// A ring stops using a server after three failed pings in a row. The tests cause failures on purpose, so
			// make the pings too rare to notice them.
			HeartbeatFrequency: time.Hour,
		}))
	},
	"cluster": func(t testing.TB, addr string) pool.Pool {
		return greeted(t, client.NewClusterClient(&client.ClusterOptions{
			ReadTimeout: time.Hour,
			ClusterSlots: func(context.Context) ([]client.ClusterSlot, error) {
				return []client.ClusterSlot{{End: 16383, Nodes: []client.ClusterNode{{Addr: addr}}}}, nil
			},
		}))
	},
}

func TestConformance(t *testing.T) { goredistest.RunKinds(t, kinds) }

func TestCommandCount(t *testing.T) { protocoltest.RunCommands(t, kinds["plain"]) }

func TestGivenUp(t *testing.T) {
	goredistest.RunGivenUp(t, func(t testing.TB, dial func() (net.Conn, error)) pool.Pool {
		return opened(t, client.NewClient(&client.Options{
			Dialer:     func(context.Context, string, string) (net.Conn, error) { return dial() },
			MaxRetries: 3,
		}))
	})
}

func TestNewPoolOfNil(t *testing.T) {
	var none *client.Client
	for _, c := range []client.UniversalClient{nil, none} {
		if got := goredis.NewPool(c); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

func TestDual(t *testing.T) {
	dualtest.Run(t, func(t testing.TB, addr string) redis.Pool { return kinds["plain"](t, addr).(redis.Pool) })
}
