package goredis

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
)

// isBarePipeliner reports whether client is a *redis.AutoPipeliner without a wrapper. The second argument is the result
// of driver.Unwrap.
func isBarePipeliner(client redis.UniversalClient, own []any) bool {
	return driver.Only[redis.AutoPipeliner](own) != nil && own[0] == any(client)
}

// isClusterPipeliner reports whether a client of go-redis is the AutoPipeliner of a cluster client.
func isClusterPipeliner(client any) bool {
	_, pipeliner := client.(*redis.AutoPipeliner)
	_, cluster := driver.Pipelined(client).(*redis.ClusterClient)
	return pipeliner && cluster
}

// hidesValues reports whether an AutoPipeliner hides the context values of its callers from hooks. It passes them on only
// with FullDuplex. Config panics for a zero AutoPipeliner.
func hidesValues(pipeliner *redis.AutoPipeliner) bool {
	return driver.Or(func() bool { return !pipeliner.Config().FullDuplex }, true)
}

// pipelined returns the Pipelined function of a goredis.Client, or nil.
func pipelined(client redis.UniversalClient, own []any) func(context.Context, []any) func() (any, error) {
	if !isBarePipeliner(client, own) {
		return nil
	}
	return func(ctx context.Context, args []any) func() (any, error) {
		_, send := process(ctx, client, args)
		return send
	}
}

// A valueless is a context without its values. If the pipelines hide the values, and a command that
// bypasses them had values, a hook could derive another key from them.
type valueless struct{ context.Context }

func (valueless) Value(any) any { return nil }
