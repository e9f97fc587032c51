package valkeygo_test

import (
	"context"
	"testing"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
)

// A hooked client runs a hook in Do, and optionally in DoMulti.
type hooked struct {
	valkey.Client
	hook  drivertest.Hook
	multi bool
}

func (h hooked) Do(ctx context.Context, cmd valkey.Completed) (result valkey.ValkeyResult) {
	sent := false
	err := h.around(ctx, []valkey.Completed{cmd}, func(ctx context.Context) { result, sent = h.Client.Do(ctx, cmd), true })
	if !sent {
		return valkey.NewErrorResult(err)
	}
	return result
}

func (h hooked) DoMulti(ctx context.Context, cmds ...valkey.Completed) (results []valkey.ValkeyResult) {
	if !h.multi {
		return h.Client.DoMulti(ctx, cmds...)
	}
	h.around(ctx, cmds, func(ctx context.Context) { results = h.Client.DoMulti(ctx, cmds...) })
	return results
}

func (h hooked) around(ctx context.Context, cmds []valkey.Completed, next func(context.Context)) error {
	if len(cmds) == 0 {
		next(ctx)
		return nil
	}
	return h.hook.AroundWords(ctx, cmds[0].Commands(), func(ctx context.Context) error { return h.around(ctx, cmds[1:], next) })
}

func TestWrapped(t *testing.T) {
	drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return driver.NewPool(hooked{newClient(t, addr, valkey.ClientOption{}), h, false})
	})
}

func TestWrappedBatches(t *testing.T) {
	drivertest.RunWithoutValues(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return driver.NewBatchingPool(hooked{newClient(t, addr, valkey.ClientOption{}), h, true})
	})
}
