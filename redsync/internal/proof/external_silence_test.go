package proof_test

import (
	"context"
	"strconv"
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

func TestPeakLeavesTheQueueOfAnExternalPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connections := make(chan struct{}, 2)
		rs := redsync.New(&hookedPool{externalPool{node: memory.New()}, func(ctx context.Context, conn redis.Conn) (redis.Conn, error) {
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case connections <- struct{}{}:
				time.Sleep(80 * time.Millisecond)
				<-connections
				return conn, nil
			}
		}})
		holder := rs.NewMutex(name)
		if err := holder.Lock(); err != nil {
			t.Fatal(err)
		}
		for i := range 100 {
			go rs.NewMutex(strconv.Itoa(i)).TryLock()
		}
		synctest.Wait()
		start := time.Now()
		if ok, err := holder.Extend(); !ok || time.Since(start) > time.Second {
			t.Errorf("Extend has returned %v after %v, want a success within a second", err, time.Since(start))
		}
		time.Sleep(time.Hour)
	})
}
