package peer

import (
	"context"

	redis8 "github.com/go-redis/redis/v8"
	syncredis "github.com/go-redsync/redsync/v4/redis"
	sync8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	sync9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/pool"
	pool9 "github.com/redlatch/redlatch/pool/goredis"
	dropin8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropin9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

func (cs *Clients) newGoRedis(c Config) redis9.UniversalClient {
	return redis9.NewUniversalClient(&redis9.UniversalOptions{
		Addrs: c.Servers, IsClusterMode: c.Cluster, MasterName: c.Master,
		Username: c.User, Password: c.Password, Dialer: cs.Dial, PoolSize: c.Connections,
		ContextTimeoutEnabled: c.Peer.Client() == Deadlines,
	})
}

func goRedisSource(client redis9.UniversalClient) source {
	return source{
		redsync:  func() syncredis.Pool { return sync9.NewPool(client) },
		dropIn:   func() syncredis.Pool { return dropin9.NewPool(client) },
		native:   func() pool.Pool { return pool9.NewPool(client) },
		batching: func() pool.Pool { return pool9.NewBatchingPool(client) },
		get:      func(ctx context.Context, key string) error { return ignore(client.Get(ctx, key).Err(), redis9.Nil) },
		goRedis:  client,
	}
}

// connectPipeline returns the pipelining client that belongs to the plain client.
func (cs *Clients) connectPipeline(c Config) (source, error) {
	plain, err := cs.source(GoRedis, c)
	if err != nil {
		return source{}, err
	}
	client, err := plain.goRedis.AutoPipeline()
	return goRedisSource(client), err
}

func (cs *Clients) connectGoRedis8(c Config) source {
	client := redis8.NewUniversalClient(&redis8.UniversalOptions{
		Addrs: c.Servers, MasterName: c.Master, Username: c.User, Password: c.Password, Dialer: cs.Dial,
	})
	return source{
		redsync: func() syncredis.Pool { return sync8.NewPool(client) },
		dropIn:  func() syncredis.Pool { return dropin8.NewPool(client) },
		get:     func(ctx context.Context, key string) error { return ignore(client.Get(ctx, key).Err(), redis8.Nil) },
	}
}

// A wrapper is a program's own type around a client.
type wrapper struct{ redis9.UniversalClient }

// A tracingHook passes each command on with a derived context, as tracing libraries do.
type tracingHook struct{}

type spanKey struct{}

func (tracingHook) DialHook(next redis9.DialHook) redis9.DialHook { return next }

func (tracingHook) ProcessHook(next redis9.ProcessHook) redis9.ProcessHook {
	return func(ctx context.Context, cmd redis9.Cmder) error {
		parent, _ := ctx.Value(spanKey{}).(string)
		return next(context.WithValue(ctx, spanKey{}, parent+"/"+cmd.Name()), cmd)
	}
}

func (tracingHook) ProcessPipelineHook(next redis9.ProcessPipelineHook) redis9.ProcessPipelineHook {
	return next
}

// silent discards the logs of go-redis.
type silent struct{}

func (silent) Printf(context.Context, string, ...any) {}

func init() {
	redis8.SetLogger(silent{})
	redis9.SetLogger(silent{})
}
