package goredis

import (
	"context"
	"net"
	"testing"
	"time"

	client "github.com/go-redis/redis/v7"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/redsync/internal/dual/dualtest"
	"github.com/redlatch/redlatch/redsync/redis"
)

// opened returns the node that uses c, and closes c when the test ends.
func opened(t testing.TB, c client.UniversalClient) pool.Pool {
	t.Cleanup(func() { c.Close() })
	return NewPool(c).(pool.Pool)
}

// greeted is like the opened helper, but first sends a PING. Some clients request the list of commands from the server
// before their first command. If that request goes unanswered, it triggers a data race in the client library. The PING
// makes the client fetch the list while the server still answers.
func greeted(t testing.TB, c client.UniversalClient) pool.Pool {
	if err := c.Ping().Err(); err != nil {
		t.Fatal(err)
	}
	return opened(t, c)
}

// plain returns a goredistest.Kind, a function that creates a client with the given options.
func plain(options client.Options) goredistest.Kind {
	return func(t testing.TB, addr string) pool.Pool {
		options := options // the client keeps a pointer to its options
		options.Addr = addr
		options.PoolTimeout, options.ReadTimeout = time.Minute, time.Hour // the defaults are too short for a busy machine
		return opened(t, client.NewClient(&options))
	}
}

var kinds = map[string]goredistest.Kind{
	"plain":      plain(client.Options{}),
	"retries":    plain(client.Options{MaxRetries: 3}),
	"no retries": plain(client.Options{MaxRetries: -1}),
	// After PoolSize failed dials, go-redis does not dial again for a second.
	"limited": plain(client.Options{PoolSize: 1, MaxRetries: -1, Dialer: goredistest.DialToTheEnd}),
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
			ReadTimeout:     time.Hour,
			MaxRetryBackoff: 10 * time.Millisecond, // by default, eight redirections take seconds
			ClusterSlots: func() ([]client.ClusterSlot, error) {
				return []client.ClusterSlot{{End: 16383, Nodes: []client.ClusterNode{{Addr: addr}}}}, nil
			},
		}))
	},
}

func TestConformance(t *testing.T) { goredistest.RunKinds(t, kinds) }

func TestCommandCount(t *testing.T) { pooltest.RunCommands(t, kinds["plain"]) }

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
		if got := NewPool(c); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

func TestDual(t *testing.T) {
	dualtest.Run(t, func(t testing.TB, addr string) redis.Pool { return kinds["plain"](t, addr).(redis.Pool) })
}

// overriding is a wrapper that overrides only the methods that redsync uses to lock.
type overriding struct {
	client.UniversalClient
	hook drivertest.Hook
}

func (o overriding) SetNX(key string, value any, expiry time.Duration) *client.BoolCmd {
	drivertest.Plain(value)
	keys := []string{key}
	return drivertest.Call(o.Context(), o.hook, keys, func(context.Context) *client.BoolCmd {
		return o.UniversalClient.SetNX(keys[0], value, expiry)
	})
}

func (o overriding) Eval(script string, keys []string, args ...any) *client.Cmd {
	return drivertest.Call(o.Context(), o.hook, keys, func(context.Context) *client.Cmd {
		return o.UniversalClient.Eval(script, keys, args...)
	})
}

func (o overriding) EvalSha(script string, keys []string, args ...any) *client.Cmd {
	drivertest.Plain(args...)
	return drivertest.Call(o.Context(), o.hook, keys, func(context.Context) *client.Cmd {
		return o.UniversalClient.EvalSha(script, keys, args...)
	})
}

// newClient returns a client with a connection for each caller. The client is closed when the test ends.
func newClient(t testing.TB, addr string, hooks ...client.Hook) *client.Client {
	c := client.NewClient(&client.Options{Addr: addr, PoolSize: 32, ReadTimeout: time.Minute})
	t.Cleanup(func() { c.Close() })
	for _, h := range hooks {
		c.AddHook(h)
	}
	return c
}

func TestWrappedMethods(t *testing.T) {
	drivertest.RunWithoutValues(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return NewPool(overriding{newClient(t, addr), h}).(pool.Pool)
	})
}

func TestLimits(t *testing.T) {
	single := newClient(t, pooltest.UnusedAddr(t))
	ring := client.NewRing(&client.RingOptions{})
	defer ring.Close()
	cluster := client.NewClusterClient(&client.ClusterOptions{})
	defer cluster.Close()
	type router struct {
		client.UniversalClient
		other client.Cmdable
	}
	cycle := &router{UniversalClient: single}
	cycle.other = cycle
	drivertest.WantLimits(t, "single", NewPool(single), false, 32)
	drivertest.WantLimits(t, "wrapped", NewPool(cycle), false, 32)
	drivertest.WantLimits(t, "cluster", NewPool(cluster), false, 0)
	drivertest.WantLimits(t, "ring", NewPool(ring), true, 0)
	drivertest.WantLimits(t, "wrapped ring", NewPool(&router{single, struct{ *client.Ring }{ring}}), true, 0)
}

// usual reports whether cmd has the form that SetNX, Eval or EvalSha produces.
func usual(cmd client.Cmder) bool {
	switch args := cmd.Args(); cmd.(type) {
	case *client.BoolCmd:
		return args[0] == "set" && args[5] == "nx"
	case *client.Cmd:
		_, ok := args[min(1, len(args)-1)].(string)
		return ok && (args[0] == "evalsha" || args[0] == "eval")
	}
	return false
}

// A hook runs around the usual single commands. Go-redis v7 splits a hook into two methods, so the
// drivertest.Hook runs in a goroutine that pauses between them.
type hook struct{ drivertest.Hook }

// resume is the context key for a function that lets the drivertest.Hook finish.
type resume struct{}

func (h hook) BeforeProcess(ctx context.Context, cmd client.Cmder) (context.Context, error) {
	if !usual(cmd) {
		return context.WithValue(ctx, resume{}, nil), nil
	}
	paused, processed, done := make(chan context.Context), make(chan error), make(chan error)
	go func() {
		done <- h.Around(ctx, cmd.Name(), cmd.Args()[1:], func(ctx context.Context) error {
			paused <- ctx
			return <-processed
		})
	}()
	select {
	case err := <-done:
		return ctx, err
	case ctx := <-paused:
		return context.WithValue(ctx, resume{}, func() error {
			processed <- cmd.Err()
			return <-done
		}), nil
	}
}

func (hook) AfterProcess(ctx context.Context, _ client.Cmder) error {
	if finish, ok := ctx.Value(resume{}).(func() error); ok {
		return finish()
	}
	return nil
}

func (hook) BeforeProcessPipeline(ctx context.Context, _ []client.Cmder) (context.Context, error) {
	return ctx, nil
}

func (hook) AfterProcessPipeline(context.Context, []client.Cmder) error { return nil }

func TestWrappedByHook(t *testing.T) {
	drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return NewPool(newClient(t, addr, hook{h})).(pool.Pool)
	})
}
