package redigo_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A hookedPool returns connections that run a hook with the context of GetContext.
type hookedPool struct {
	*redis.Pool
	hook drivertest.Hook
}

func (p hookedPool) GetContext(ctx context.Context) (redis.Conn, error) {
	c, err := p.Pool.GetContext(ctx)
	if err != nil {
		return nil, err
	}
	return hookedConn{c.(fullConn), ctx, p.hook}, nil
}

type fullConn interface {
	redis.ConnWithTimeout
	redis.ConnWithContext
}

// A hookedConn runs a hook in Do, and passes all other methods through.
type hookedConn struct {
	fullConn
	ctx  context.Context
	hook drivertest.Hook
}

func (c hookedConn) Do(name string, args ...any) (reply any, err error) {
	err = c.hook.Around(c.ctx, name, args, func(ctx context.Context) error {
		if err = ctx.Err(); err == nil {
			reply, err = c.fullConn.Do(name, args...)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("wrapper: %w", err)
	}
	return reply, nil
}

func TestWrappedPool(t *testing.T) {
	drivertest.Run(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		return opened(t, hookedPool{kinds["Dial"](addr).(*redis.Pool), h})
	})
}

// A sendingConn also runs its hook in Send.
type sendingConn struct{ hookedConn }

func (c sendingConn) Send(name string, args ...any) error {
	return c.hook.Around(c.ctx, name, args, func(context.Context) error { return c.fullConn.Send(name, args...) })
}

// dialling returns a function that opens nodes whose dial function wraps each connection.
func dialling(newPool func(redigo.Pool) pool.Pool, wrap func(hookedConn) redis.Conn) drivertest.Open {
	return func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		p := &redis.Pool{MaxIdle: 16, Dial: func() (redis.Conn, error) {
			c, err := redis.Dial("tcp", addr)
			if err != nil {
				return nil, err
			}
			return wrap(hookedConn{c.(fullConn), context.Background(), h}), nil
		}}
		t.Cleanup(func() { p.Close() })
		return newPool(p)
	}
}

func TestWrappedConnections(t *testing.T) {
	t.Run("all methods", func(t *testing.T) {
		drivertest.RunWithoutValues(t, dialling(redigo.NewPool, func(c hookedConn) redis.Conn { return c }))
	})
	t.Run("only Do", func(t *testing.T) {
		drivertest.RunWithoutValues(t, dialling(redigo.NewPool, func(c hookedConn) redis.Conn { return bare{c} }))
	})
	t.Run("batches", func(t *testing.T) {
		open := dialling(redigo.NewBatchingPool, func(c hookedConn) redis.Conn { return sendingConn{c} })
		drivertest.RunPrefix(t, open)
		drivertest.RunLateAcquire(t, open)
	})
}

func TestLimits(t *testing.T) {
	p := &redis.Pool{MaxActive: 7}
	drivertest.WantLimits(t, "limited", redigo.NewPool(p), false, 7)
	drivertest.WantLimits(t, "wrapped", redigo.NewPool(wrapped{p}), false, 7)
	drivertest.WantLimits(t, "batching", redigo.NewBatchingPool(p), false, 0)
	drivertest.WantLimits(t, "unlimited", redigo.NewPool(&redis.Pool{}), false, 0)
}

func TestKeepsOneConnection(t *testing.T) {
	for p, want := range map[*redis.Pool]bool{{MaxIdle: 2}: false, {MaxIdle: 1}: true, {MaxIdle: 2, MaxActive: 1}: true} {
		if got := redigo.NewPool(p).(traits.Pool).Traits().KeepsOne; got != want {
			t.Errorf("with %d of %d connections: got %v, want %v", p.MaxIdle, p.MaxActive, got, want)
		}
	}
}

func TestWaits(t *testing.T) {
	for p, want := range map[*redis.Pool]bool{{}: false, {Wait: true}: false, {MaxActive: 5}: false, {MaxActive: 5, Wait: true}: true} {
		if got := redigo.NewPool(hookedPool{Pool: p}).(traits.Pool).Traits().Waits; got != want {
			t.Errorf("MaxActive %d, Wait %v: got %v, want %v", p.MaxActive, p.Wait, got, want)
		}
	}
}
