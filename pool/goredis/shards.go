package goredis

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/goredis"
)

// shards returns the Shards function of a [goredis.Client].
func shards(own []any) func(context.Context, func(goredis.Client)) error {
	var each func(context.Context, func(context.Context, *redis.Client) error) error
	if cluster := behind[redis.ClusterClient](own); cluster != nil {
		each = cluster.ForEachMaster
	} else if ring := behind[redis.Ring](own); ring != nil {
		each = ring.ForEachShard
	} else {
		return nil
	}
	return func(ctx context.Context, visit func(goredis.Client)) error {
		return each(ctx, func(_ context.Context, shard *redis.Client) error {
			visit(describe(shard))
			return nil
		})
	}
}
