package goredis_test

import (
	"context"
	"testing"
	"time"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

// overriding is a wrapper that overrides only the methods that redsync uses to lock.
type overriding struct {
	client.UniversalClient
	hook drivertest.Hook
}

func (o overriding) SetNX(ctx context.Context, key string, value any, expiry time.Duration) *client.BoolCmd {
	drivertest.Plain(value)
	keys := []string{key}
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *client.BoolCmd {
		return o.UniversalClient.SetNX(ctx, keys[0], value, expiry)
	})
}

func (o overriding) Eval(ctx context.Context, script string, keys []string, args ...any) *client.Cmd {
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *client.Cmd {
		return o.UniversalClient.Eval(ctx, script, keys, args...)
	})
}

func (o overriding) EvalSha(ctx context.Context, script string, keys []string, args ...any) *client.Cmd {
	drivertest.Plain(args...)
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *client.Cmd {
		return o.UniversalClient.EvalSha(ctx, script, keys, args...)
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
	drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return goredis.NewPool(overriding{newClient(t, addr), h}).(pool.Pool)
	})
}

func TestLimits(t *testing.T) {
	single := newClient(t, protocoltest.UnusedAddr(t))
	failover := client.NewFailoverClient(&client.FailoverOptions{SentinelAddrs: []string{protocoltest.UnusedAddr(t)}, PoolSize: 7})
	defer failover.Close()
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
	drivertest.WantLimits(t, "single", goredis.NewPool(single), false, 32)
	drivertest.WantLimits(t, "failover", goredis.NewPool(failover), false, 7)
	drivertest.WantLimits(t, "wrapped", goredis.NewPool(cycle), false, 32)
	drivertest.WantLimits(t, "batching", goredis.NewBatchingPool(single), false, 0)
	drivertest.WantLimits(t, "cluster", goredis.NewPool(cluster), false, 0)
	drivertest.WantLimits(t, "ring", goredis.NewPool(ring), true, 0)
	drivertest.WantLimits(t, "batching ring", goredis.NewBatchingPool(ring), true, 0)
	drivertest.WantLimits(t, "wrapped ring", goredis.NewPool(&router{single, struct{ *client.Ring }{ring}}), true, 0)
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

// A hook runs around the usual single commands. Go-redis v8 splits a hook into two methods, so the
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
		return goredis.NewPool(newClient(t, addr, hook{h})).(pool.Pool)
	})
}
