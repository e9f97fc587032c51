package goredis_test

import (
	"context"
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// cluster returns a cluster client whose only master has the address that the function returns.
func cluster(t testing.TB, master func() string) *redis.ClusterClient {
	c := redis.NewClusterClient(&redis.ClusterOptions{
		PoolSize: 100, ReadTimeout: time.Hour,
		ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
			return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: master()}}}}, nil
		},
	})
	greeted(t, c)
	return c
}

func TestSilence(t *testing.T) {
	t.Parallel()
	client := func(t testing.TB, addr string, contexts bool) *redis.Client {
		c := redis.NewClient(&redis.Options{Addr: addr, PoolSize: 100, ReadTimeout: time.Hour, ContextTimeoutEnabled: contexts})
		t.Cleanup(func() { c.Close() })
		return c
	}
	drivertest.RunSilence(t, map[string]drivertest.Dial{
		"plain":                 func(t testing.TB, addr string) pool.Pool { return goredis.NewPool(client(t, addr, false)) },
		"ContextTimeoutEnabled": func(t testing.TB, addr string) pool.Pool { return goredis.NewPool(client(t, addr, true)) },
		"wrapped":               func(t testing.TB, addr string) pool.Pool { return goredis.NewPool(wrapped{client(t, addr, false)}) },
		"batching":              func(t testing.TB, addr string) pool.Pool { return goredis.NewBatchingPool(client(t, addr, false)) },
		"cluster": func(t testing.TB, addr string) pool.Pool {
			return goredis.NewPool(cluster(t, func() string { return addr }))
		},
	})
}

// A breaker is a redis.Limiter that reports each error other than a cancellation.
type breaker struct{ t testing.TB }

func (breaker) Allow() error { return nil }

func (b breaker) ReportResult(err error) {
	var refusal redis.Error // the test server does not know all commands of a handshake
	if err != nil && !errors.Is(err, context.Canceled) && !errors.As(err, &refusal) {
		b.t.Errorf("the Limiter has received %v", err)
	}
}

func TestCancelledCall(t *testing.T) {
	for _, contexts := range []bool{false, true} {
		for _, wrap := range []bool{false, true} {
			drivertest.RunCancelled(t, func(t testing.TB, addr string) pool.Pool {
				c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Hour, ContextTimeoutEnabled: contexts, Limiter: breaker{t}})
				if wrap {
					return opened(t, wrapped{c})
				}
				return opened(t, c)
			})
		}
	}
}

func TestRecurringValue(t *testing.T) {
	t.Parallel()
	for name, newPool := range map[string]func(redis.UniversalClient) pool.Pool{
		"single":   goredis.NewPool,
		"batching": goredis.NewBatchingPool,
		"wrapped":  func(c redis.UniversalClient) pool.Pool { return goredis.NewPool(wrapped{c}) },
	} {
		dial := func(t testing.TB, addr string) pool.Pool {
			c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Hour})
			t.Cleanup(func() { c.Close() })
			return newPool(c)
		}
		t.Run(name, func(t *testing.T) { drivertest.RunRecurring(t, dial) })
	}
	t.Run("AutoPipeline", func(t *testing.T) {
		drivertest.RunRecurring(t, func(t testing.TB, addr string) pool.Pool {
			return goredis.NewPool(pipeliner(t, newClient(t, addr).AutoPipeline))
		})
	})
}

// Once the client has stopped dialling, the error names the cause, and no release is needed.
func TestRefusedAcquireIsNotSent(t *testing.T) {
	t.Parallel()
	client := redis.NewClient(&redis.Options{Addr: protocoltest.UnusedAddr(t), MaxRetries: -1})
	defer client.Close()
	for _, node := range []pool.Pool{goredis.NewPool(client), goredis.NewPool(wrapped{client})} {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		_, err := node.Ask(ctx, protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: time.Hour, Timeout: time.Hour})
		if !errors.Is(err, syscall.ECONNREFUSED) || !errors.Is(err, pool.ErrNotSent) || ctx.Err() != nil {
			t.Errorf("got %v, want a refused connection and ErrNotSent before the context ends", err)
		}
		cancel()
	}
}

func TestNewMasterIsFound(t *testing.T) {
	t.Parallel()
	for name, kill := range map[string]func(*protocoltest.Proxy){"refuses": (*protocoltest.Proxy).Refuse, "is silent": (*protocoltest.Proxy).Stop} {
		t.Run("the old master "+name, func(t *testing.T) {
			t.Parallel()
			server := protocoltest.NewServer(t).Addr()
			old := protocoltest.NewProxy(t, server)
			var promoted atomic.Bool
			client := cluster(t, func() string {
				if promoted.Load() {
					return server
				}
				return old.Addr()
			})
			defer old.Refuse() // the client's Close would wait for an unanswered handshake
			m := redlatch.New(goredis.NewPool(wrapped{client})).NewMutex("job", redlatch.WithExpiry(time.Hour))
			drivertest.Eventually(t, m.TryLock)
			kill(old)
			promoted.Store(true)
			drivertest.Eventually(t, m.Extend)
		})
	}
}

func TestPoolSize(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	client := redis.NewClient(&redis.Options{Addr: addr, PoolSize: 100})
	defer client.Close()
	for name, node := range map[string]pool.Pool{
		"batching": goredis.NewBatchingPool(client),
		"wrapped":  goredis.NewPool(wrapped{client}),
		"cluster":  goredis.NewPool(cluster(t, func() string { return addr })),
	} {
		if got := node.(protocol.Sized).PoolSize(); got != 100 {
			t.Errorf("%s: got %d, want 100", name, got)
		}
	}
}

func TestKeepsOneConnection(t *testing.T) {
	for options, want := range map[*redis.Options]bool{{}: false, {MaxIdleConns: 2}: false, {MaxIdleConns: 1}: true, {PoolSize: 1}: true} {
		client := redis.NewClient(options)
		defer client.Close()
		for _, p := range []pool.Pool{goredis.NewPool(client), goredis.NewBatchingPool(client), goredis.NewPool(wrapped{client})} {
			if got := p.(traits.Pool).Traits().KeepsOne; got != want {
				t.Errorf("with %d of %d connections: got %v, want %v", options.MaxIdleConns, options.PoolSize, got, want)
			}
		}
	}
}

func TestReadTimeout(t *testing.T) {
	client := redis.NewClient(&redis.Options{ReadTimeout: time.Minute})
	defer client.Close()
	for _, p := range []pool.Pool{goredis.NewPool(wrapped{client}), goredis.NewBatchingPool(client), goredis.NewPool(pipeliner(t, client.AutoPipeline))} {
		commander := p.(interface{ Commander() protocol.Commander }).Commander()
		if got := commander.(interface{ ReadTimeout() time.Duration }).ReadTimeout(); got != time.Minute {
			t.Errorf("got %v, want a minute", got)
		}
	}
}

func TestDefaultClientWaits(t *testing.T) {
	if !opened(t, redis.NewClient(&redis.Options{})).(traits.Pool).Traits().Waits {
		t.Error("got a client that does not wait for its connections")
	}
}
