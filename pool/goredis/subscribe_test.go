package goredis_test

import (
	"context"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// subscribing is a wrapper that overrides Subscribe.
type subscribing struct {
	redis.UniversalClient
	subscribe func(ctx context.Context, channels []string) *redis.PubSub
}

func (s subscribing) Subscribe(ctx context.Context, channels ...string) *redis.PubSub {
	return s.subscribe(ctx, channels)
}

// withoutDo is a wrapper that lacks the method for the test message.
type withoutDo struct{ redis.UniversalClient }

func (withoutDo) Do(context.Context, ...any) *redis.Cmd { panic("not implemented") }

// newCluster returns a cluster client whose only master is at addr.
func newCluster(t *testing.T, addr string) *redis.ClusterClient {
	c := redis.NewClusterClient(&redis.ClusterOptions{ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
		return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: addr}}}}, nil
	}})
	t.Cleanup(func() { c.Close() })
	return c
}

// wrappersOf returns pools for wrappers of client. One of them is the AutoPipeliner.
func wrappersOf(t *testing.T, client redis.UniversalClient) []pool.Pool {
	auto := pipeliner(t, client.AutoPipeline)
	pools := []pool.Pool{
		goredis.NewPool(wrapped{client}), goredis.NewBatchingPool(&wrapped{wrapped{client}}),
		goredis.NewPool(auto), goredis.NewPool(wrapped{auto}),
	}
	for _, p := range pools {
		drivertest.WantNotifications(t, reflect.TypeOf(p.(protocol.Identified).ID()).String(), p)
	}
	return pools
}

func TestWrappersShareNotifications(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	single, cluster := newClient(t, addr), newCluster(t, addr)
	drivertest.WantShared(t, append(wrappersOf(t, single),
		goredis.NewPool(single), goredis.NewBatchingPool(single), goredis.NewPool(single.WithTimeout(time.Hour)))...)
	drivertest.WantShared(t, append(wrappersOf(t, cluster), goredis.NewPool(cluster))...)
	if goredis.NewPool(single).(protocol.Sharer).SharedClient() == goredis.NewPool(newClient(t, addr)).(protocol.Sharer).SharedClient() {
		t.Error("two clients have the same shared client")
	}
}

func TestSubscribeOfWrapper(t *testing.T) {
	client := newClient(t, protocoltest.NewServer(t).Addr())
	var calls atomic.Int32
	drivertest.WantNotifications(t, "waits for the confirmation", goredis.NewPool(subscribing{client, func(ctx context.Context, channels []string) *redis.PubSub {
		calls.Add(1)
		pubsub := client.Subscribe(ctx, channels[0])
		pubsub.Receive(ctx)
		return pubsub
	}}))
	if calls.Load() != 1 {
		t.Errorf("got %d calls of the wrapper's Subscribe, want 1", calls.Load())
	}
	type router struct {
		redis.UniversalClient
		other redis.Cmdable
	}
	for name, wrapper := range map[string]redis.UniversalClient{
		"panic":       subscribing{client, nil},
		"nil":         subscribing{client, func(context.Context, []string) *redis.PubSub { return nil }},
		"zero value":  subscribing{client, func(context.Context, []string) *redis.PubSub { return new(redis.PubSub) }},
		"no Do":       withoutDo{client},
		"no client":   subscribing{nil, func(ctx context.Context, _ []string) *redis.PubSub { return client.Subscribe(ctx) }},
		"two clients": router{client, newClient(t, client.Options().Addr)},
	} {
		drivertest.WantPolling(t, name, goredis.NewPool(wrapper))
	}
}
