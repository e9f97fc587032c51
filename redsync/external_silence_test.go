package redsync_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// A hookedPool passes each connection of an externalPool through a function.
type hookedPool struct {
	externalPool
	hook func(context.Context, redis.Conn) (redis.Conn, error)
}

func (p *hookedPool) Get(ctx context.Context) (redis.Conn, error) {
	conn, _ := p.externalPool.Get(ctx)
	return p.hook(ctx, conn)
}

// A muteConn sets a key, but never receives the reply.
type muteConn struct {
	redis.Conn
	ctx context.Context
}

func (c muteConn) SetNX(name, value string, expiry time.Duration) (bool, error) {
	c.Conn.SetNX(name, value, expiry)
	<-c.ctx.Done()
	return false, c.ctx.Err()
}

// The second copy of an acquire finds the key of the first copy, which has aged meanwhile.
func TestExternalPoolWithADeadConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var used atomic.Bool
		p := &hookedPool{externalPool{node: memory.New()}, func(ctx context.Context, conn redis.Conn) (redis.Conn, error) {
			if used.Swap(true) {
				return conn, nil
			}
			return muteConn{conn, ctx}, nil
		}}
		m := redsync.New(p).NewMutex(name)
		if err := m.TryLock(); err != nil {
			t.Error(err)
		}
		time.Sleep(expiry / 2)
		if got := p.node.Keys()[name]; got == "" || got != m.Value() {
			t.Errorf("the key has the value %q, want %q", got, m.Value())
		}
		time.Sleep(time.Hour)
	})
}

func TestExternalPoolConnectsAfterTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var connected atomic.Bool
		p := &hookedPool{externalPool{node: memory.New()}, func(ctx context.Context, conn redis.Conn) (redis.Conn, error) {
			if !connected.Load() {
				select {
				case <-ctx.Done():
					return nil, ctx.Err()
				case <-time.After(time.Second):
					connected.Store(true)
				}
			}
			return conn, nil
		}}
		m := redsync.New(p).NewMutex(name, redsync.WithTimeoutFactor(0.04))
		if err := m.TryLock(); err == nil {
			t.Error("the first call has exceeded its hard limit")
		}
		time.Sleep(2 * time.Second)
		if err := m.TryLock(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Hour)
	})
}
