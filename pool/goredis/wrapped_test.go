package goredis_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// overriding is a wrapper that overrides only the methods that redsync uses to lock.
type overriding struct {
	redis.UniversalClient
	hook drivertest.Hook
}

func (o overriding) SetNX(ctx context.Context, key string, value any, expiry time.Duration) *redis.BoolCmd {
	drivertest.Plain(value)
	keys := []string{key}
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *redis.BoolCmd {
		return o.UniversalClient.SetNX(ctx, keys[0], value, expiry)
	})
}

func (o overriding) Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *redis.Cmd {
		return o.UniversalClient.Eval(ctx, script, keys, args...)
	})
}

func (o overriding) EvalSha(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	drivertest.Plain(args...)
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *redis.Cmd {
		return o.UniversalClient.EvalSha(ctx, script, keys, args...)
	})
}

// newClient returns a client with a connection for each caller. The client is closed when the test ends.
func newClient(t testing.TB, addr string, hooks ...redis.Hook) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, PoolSize: 32, ReadTimeout: time.Minute})
	t.Cleanup(func() { c.Close() })
	for _, h := range hooks {
		c.AddHook(h)
	}
	return c
}

func TestWrappedMethods(t *testing.T) {
	drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return goredis.NewPool(overriding{newClient(t, addr), h})
	})
}

func TestLimits(t *testing.T) {
	single := newClient(t, protocoltest.UnusedAddr(t))
	failover := redis.NewFailoverClient(&redis.FailoverOptions{SentinelAddrs: []string{protocoltest.UnusedAddr(t)}, PoolSize: 7})
	defer failover.Close()
	ring := redis.NewRing(&redis.RingOptions{})
	defer ring.Close()
	cluster := redis.NewClusterClient(&redis.ClusterOptions{})
	defer cluster.Close()
	type router struct {
		redis.UniversalClient
		other redis.Cmdable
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
	drivertest.WantLimits(t, "wrapped ring", goredis.NewPool(&router{single, struct{ *redis.Ring }{ring}}), true, 0)
}

// usual reports whether cmd has the form that SetNX, Eval or EvalSha produces.
func usual(cmd redis.Cmder) bool {
	switch args := cmd.Args(); cmd.(type) {
	case *redis.BoolCmd:
		return args[0] == "set" && args[5] == "nx"
	case *redis.Cmd:
		_, ok := args[min(1, len(args)-1)].(string)
		return ok && (args[0] == "evalsha" || args[0] == "eval")
	}
	return false
}

// A hook runs around the usual single commands.
type hook struct {
	drivertest.Hook
	pipelines bool // the hook also runs around the commands of pipelines
	texts     bool // the hook replaces the arguments by their texts
}

func (hook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h hook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if !usual(cmd) {
			return next(ctx, cmd)
		}
		return h.around(ctx, []redis.Cmder{cmd}, func(ctx context.Context) error { return next(ctx, cmd) })
	}
}

func (h hook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	if !h.pipelines {
		return next
	}
	return func(ctx context.Context, cmds []redis.Cmder) error {
		return h.around(ctx, cmds, func(ctx context.Context) error { return next(ctx, cmds) })
	}
}

func (h hook) around(ctx context.Context, cmds []redis.Cmder, next func(context.Context) error) error {
	if len(cmds) == 0 {
		return next(ctx)
	}
	args := cmds[0].Args()
	return h.Around(ctx, cmds[0].Name(), args[1:], func(ctx context.Context) error {
		if h.texts {
			for i, arg := range args {
				args[i] = fmt.Sprint(arg)
			}
		}
		return h.around(ctx, cmds[1:], next)
	})
}

func TestWrappedByHook(t *testing.T) {
	for name, texts := range map[string]bool{"arguments": false, "texts": true} {
		t.Run(name, func(t *testing.T) {
			drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
				return goredis.NewPool(newClient(t, addr, hook{h, false, texts}))
			})
		})
		t.Run(name+" in pipelines", func(t *testing.T) {
			drivertest.RunWithoutValues(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
				return goredis.NewBatchingPool(newClient(t, addr, hook{h, true, texts}))
			})
		})
	}
}
