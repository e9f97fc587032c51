package goredis_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// opened returns the node for client, and closes client when the test ends.
func opened(t testing.TB, client redis.UniversalClient) pool.Pool {
	t.Cleanup(func() { client.Close() })
	return goredis.NewPool(client)
}

// greeted is like [opened], but sends a PING first. It is meant for clients that begin by asking
// the server for a list of its commands. If the server does not reply to that request, go-redis has
// a data race.
func greeted(t testing.TB, c redis.UniversalClient) pool.Pool {
	if err := c.Ping(context.Background()).Err(); err != nil {
		t.Fatal(err)
	}
	return opened(t, c)
}

// readTimeout replaces the default, after which a client on a busy machine would send a command again.
const readTimeout = time.Hour

// plain returns a function that creates clients with the given options.
func plain(options redis.UniversalOptions) goredistest.Kind {
	return func(t testing.TB, addr string) pool.Pool {
		options := options // a copy, because tests run in parallel
		options.Addrs, options.ReadTimeout = []string{addr}, readTimeout
		return opened(t, redis.NewUniversalClient(&options))
	}
}

// wrapped is a client whose type is not defined by go-redis.
type wrapped struct{ redis.UniversalClient }

var kinds = map[string]goredistest.Kind{
	"plain":                 plain(redis.UniversalOptions{}),
	"ContextTimeoutEnabled": plain(redis.UniversalOptions{ContextTimeoutEnabled: true}),
	"RESP2":                 plain(redis.UniversalOptions{Protocol: 2}),
	"no retries":            plain(redis.UniversalOptions{MaxRetries: -1}),
	// After PoolSize dials have failed, go-redis waits for a second before it dials again.
	"limited": plain(redis.UniversalOptions{PoolSize: 1, PoolTimeout: time.Minute, MaxRetries: -1, Dialer: goredistest.DialToTheEnd}),
	"another's": func(t testing.TB, addr string) pool.Pool {
		return opened(t, wrapped{redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: readTimeout})})
	},
	"batching": func(t testing.TB, addr string) pool.Pool {
		return goredis.NewBatchingPool(newClient(t, addr))
	},
	"ring": func(t testing.TB, addr string) pool.Pool {
		return greeted(t, redis.NewRing(&redis.RingOptions{
			Addrs: map[string]string{"shard": addr},
			// A ring stops using a server after three failed pings in a row, and the tests make
			// pings fail on purpose.
			HeartbeatFrequency: time.Hour,
			ReadTimeout:        readTimeout,
		}))
	},
	"cluster": func(t testing.TB, addr string) pool.Pool {
		return greeted(t, redis.NewClusterClient(&redis.ClusterOptions{
			ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
				return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: addr}}}}, nil
			},
			ReadTimeout: readTimeout,
		}))
	},
}

func TestConformance(t *testing.T) { goredistest.RunKinds(t, kinds) }

// All clients support notifications, except for a Ring. A Ring might publish a message on a server to
// which the Locker is not subscribed.
func TestListening(t *testing.T) {
	withoutNotifications := make(map[string]goredistest.Kind)
	for kind, open := range kinds {
		if kind == "ring" {
			withoutNotifications[kind] = open
			continue
		}
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocoltest.RunListening(t, protocoltest.NewServer(t).Addr(), open)
			protocoltest.RunNoNotifications(t, open)
		})
	}
	goredistest.RunNoNotifications(t, withoutNotifications)
}

func TestCommandCount(t *testing.T) { protocoltest.RunCommands(t, kinds["plain"]) }

func TestGivenUp(t *testing.T) {
	goredistest.RunGivenUp(t, func(t testing.TB, dial func() (net.Conn, error)) pool.Pool {
		return opened(t, redis.NewClient(&redis.Options{
			Dialer: func(context.Context, string, string) (net.Conn, error) { return dial() },
		}))
	})
}

func TestNewPoolOfNil(t *testing.T) {
	var none *redis.Client
	for _, client := range []redis.UniversalClient{nil, none} {
		if got := goredis.NewPool(client); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

// Two nodes have the same ID if they use the same client.
func TestID(t *testing.T) {
	p, q := redis.NewClient(&redis.Options{}), redis.NewClient(&redis.Options{})
	defer p.Close()
	defer q.Close()
	id := func(client *redis.Client) any { return goredis.NewPool(client).(protocol.Identified).ID() }
	if id(p) != id(p) {
		t.Error("two nodes with the same client have different IDs")
	}
	if id(p) == id(q) {
		t.Error("two nodes with different clients have the same ID")
	}
}

func TestClosedClient(t *testing.T) {
	client := redis.NewClient(&redis.Options{Addr: protocoltest.NewServer(t).Addr()})
	node := goredis.NewPool(client)
	client.Close()
	_, err := node.Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v"})
	if !errors.Is(err, redis.ErrClosed) || !errors.Is(err, pool.ErrClientClosed) {
		t.Errorf("got %v, want redis.ErrClosed", err)
	}
}
