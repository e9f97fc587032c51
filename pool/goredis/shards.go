package goredis

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/goredis"
)

// shards returns the Shards function of a [goredis.Client].
func shards(own []any) func(context.Context, func(goredis.Client)) error {
	if list := masters(own); list != nil {
		return func(ctx context.Context, visit func(goredis.Client)) error {
			all, err := list(ctx)
			for _, master := range all {
				visit(master)
			}
			return err
		}
	}
	ring := behind[redis.Ring](own)
	if ring == nil {
		return nil
	}
	return func(ctx context.Context, visit func(goredis.Client)) error {
		return ring.ForEachShard(ctx, func(_ context.Context, shard *redis.Client) error {
			visit(describe(shard))
			return nil
		})
	}
}
