package goredis

import (
	"context"
	"reflect"

	"github.com/redis/go-redis/v9"
)

// isAutoPipeliner reports whether a client of go-redis is a *redis.AutoPipeliner. Older versions lack that type.
func isAutoPipeliner(client any) bool { return reflect.TypeOf(client).Elem().Name() == "AutoPipeliner" }

// isBarePipeliner reports whether client is a *redis.AutoPipeliner without a wrapper. The second argument is the result
// of driver.Unwrap.
func isBarePipeliner(client redis.UniversalClient, own []any) bool {
	return len(own) == 1 && isAutoPipeliner(own[0]) && own[0] == any(client)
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

// A valueless is a context without its values. An AutoPipeliner passes no values to the hooks of its client. If a command
// that bypasses the pipelines had values, a hook could derive another key from them.
type valueless struct{ context.Context }

func (valueless) Value(any) any { return nil }
