package faults

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

// After a number of failed dials, the pool of go-redis dials only once a second, and fails all commands meanwhile. So the heartbeat
// must not use that pool while the server is down.
func TestHeartbeatDoesNotDelayAReconnection(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest[1:], []int{1}, func(t *testing.T, nodes []*servers.Server) {
		const poolSize = 4 // the pool slows down after this many failed dials
		var failed failedDials
		client := goredis9.NewClient(&goredis9.Options{
			Addr: nodes[0].Addr(), Dialer: failed.dial, ReadTimeout: suite.Timeout,
			PoolSize: poolSize, MaxRetries: -1, DialerRetries: 1,
		})
		app.CloseAfter(t, client)
		client.AddHook(&failed)
		m := dropin.New(dropingoredis9.NewPool(client)).NewMutex("lock", dropin.WithRedlatch(withPause(longPause))) // sends no renewals
		suite.Must(t, m.Lock())

		admin.All(t, nodes, admin.Killed.Begin)
		expect.Eventually(t, "many failed dials", func() bool { return failed.all.Load() >= 2*poolSize })
		if got := failed.ofPool.Load(); got >= poolSize { // the first beat finds out that the idle connection is broken
			t.Errorf("got %d failed dials of the pool, want fewer than %d", got, poolSize)
		}
		admin.All(t, nodes, admin.Killed.End)
		suite.Must(t, client.Ping(suite.Context(t)).Err())
		expect.Eventually(t, "the stand-in", func() bool { return admin.KeyCount(nodes...) == 1 })
	})
}

// failedDials is the dialer and the hook of a go-redis client. Only the dials of the client's pool pass the hook.
type failedDials struct{ all, ofPool atomic.Int64 }

func (f *failedDials) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		f.all.Add(1)
	}
	return conn, err
}

func (f *failedDials) DialHook(next goredis9.DialHook) goredis9.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		if err != nil {
			f.ofPool.Add(1)
		}
		return conn, err
	}
}

func (*failedDials) ProcessHook(next goredis9.ProcessHook) goredis9.ProcessHook { return next }

func (*failedDials) ProcessPipelineHook(next goredis9.ProcessPipelineHook) goredis9.ProcessPipelineHook {
	return next
}
