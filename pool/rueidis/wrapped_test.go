package rueidis_test

import (
	"context"
	"testing"

	"github.com/redis/rueidis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/rueidis"
)

// A hooked client runs a hook in Do, and optionally in DoMulti.
type hooked struct {
	rueidis.Client
	hook  drivertest.Hook
	multi bool
}

func (h hooked) Do(ctx context.Context, cmd rueidis.Completed) (result rueidis.RedisResult) {
	sent := false
	err := h.around(ctx, []rueidis.Completed{cmd}, func(ctx context.Context) { result, sent = h.Client.Do(ctx, cmd), true })
	if !sent {
		return rueidis.NewErrorResult(err)
	}
	return result
}

func (h hooked) DoMulti(ctx context.Context, cmds ...rueidis.Completed) (results []rueidis.RedisResult) {
	if !h.multi {
		return h.Client.DoMulti(ctx, cmds...)
	}
	h.around(ctx, cmds, func(ctx context.Context) { results = h.Client.DoMulti(ctx, cmds...) })
	return results
}

func (h hooked) around(ctx context.Context, cmds []rueidis.Completed, next func(context.Context)) error {
	if len(cmds) == 0 {
		next(ctx)
		return nil
	}
	return h.hook.AroundWords(ctx, cmds[0].Commands(), func(ctx context.Context) error { return h.around(ctx, cmds[1:], next) })
}

func TestWrapped(t *testing.T) {
	drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return driver.NewPool(hooked{newClient(t, addr, rueidis.ClientOption{}), h, false})
	})
}

func TestWrappedBatches(t *testing.T) {
	drivertest.RunWithoutValues(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return driver.NewBatchingPool(hooked{newClient(t, addr, rueidis.ClientOption{}), h, true})
	})
}
