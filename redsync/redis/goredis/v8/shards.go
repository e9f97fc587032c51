package goredis

import (
	"context"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
)

// shards returns the Shards function of a [goredis.Client].
func shards(own []any) func(context.Context, func(goredis.Client)) error {
	var each func(context.Context, func(context.Context, *client.Client) error) error
	if cluster := driver.Only[client.ClusterClient](own); cluster != nil {
		each = cluster.ForEachMaster
	} else if ring := driver.Only[client.Ring](own); ring != nil {
		each = ring.ForEachShard
	} else {
		return nil
	}
	return func(ctx context.Context, visit func(goredis.Client)) error {
		return each(ctx, func(_ context.Context, shard *client.Client) error {
			visit(describe(shard))
			return nil
		})
	}
}
