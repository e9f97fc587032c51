package rueidis_test

import (
	"context"
	"testing"
	"time"

	client "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis"
	"github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// overriding is a wrapper that overrides only the methods that redsync uses to lock.
type overriding struct {
	rueidiscompat.Cmdable
	hook drivertest.Hook
}

func (o overriding) SetNX(ctx context.Context, key string, value any, expiry time.Duration) *rueidiscompat.BoolCmd {
	drivertest.Plain(value)
	keys := []string{key}
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *rueidiscompat.BoolCmd {
		return o.Cmdable.SetNX(ctx, keys[0], value, expiry)
	})
}

func (o overriding) Eval(ctx context.Context, script string, keys []string, args ...any) *rueidiscompat.Cmd {
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *rueidiscompat.Cmd {
		return o.Cmdable.Eval(ctx, script, keys, args...)
	})
}

func (o overriding) EvalSha(ctx context.Context, script string, keys []string, args ...any) *rueidiscompat.Cmd {
	drivertest.Plain(args...)
	return drivertest.Call(ctx, o.hook, keys, func(ctx context.Context) *rueidiscompat.Cmd {
		return o.Cmdable.EvalSha(ctx, script, keys, args...)
	})
}

func TestWrappedMethods(t *testing.T) {
	for name, newPool := range map[string]func(rueidiscompat.Cmdable) redis.Pool{"NewPool": rueidis.NewPool, "NewBatchingPool": rueidis.NewBatchingPool} {
		t.Run(name, func(t *testing.T) {
			drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
				return newPool(overriding{newCmdable(t, addr), h}).(pool.Pool)
			})
		})
	}
}

func TestConformanceOfWrapper(t *testing.T) {
	protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
		return rueidis.NewPool(struct{ rueidiscompat.Cmdable }{newCmdable(t, addr)}).(pool.Pool)
	})
}

// A clientless wrapper lacks the method Client, which redsync never calls.
type clientless struct{ rueidiscompat.Cmdable }

func (clientless) Client() client.Client { panic("unexpected call") }

func TestWrapperWithoutClient(t *testing.T) {
	p := rueidis.NewBatchingPool(clientless{newCmdable(t, protocoltest.NewServer(t).Addr())}).(pool.Pool)
	for _, op := range []protocol.Op{protocol.Acquire, protocol.Extend, protocol.Check, protocol.Release} {
		req := protocol.Request{Op: op, Name: "name", Value: "value", Expiry: time.Hour, Timeout: time.Minute}
		if a, err := p.Ask(t.Context(), req); a.State != protocol.Yes {
			t.Errorf("%v: got %v, %v, want Yes", op, a.State, err)
		}
	}
	drivertest.WantPolling(t, "clientless", p)
}
