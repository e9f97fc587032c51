package goredis

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
)

// command returns the Command function of a [goredis.Client]. Hooks and wrappers see the same types
// of commands and the same method calls as with redsync. The second argument is the result of
// [driver.Unwrap].
func command(client redis.UniversalClient, own []any) func(context.Context, []any) (goredis.Command, func() (any, error)) {
	methods, direct, bare := driver.MethodsOf(client), isDirect(client), isBarePipeliner(client, own)
	hides := bare && hidesValues(client.(*redis.AutoPipeliner))
	return func(ctx context.Context, args []any) (goredis.Command, func() (any, error)) {
		if hides {
			ctx = valueless{ctx}
		}
		if bare { // Do bypasses the pipelines
			return nil, func() (any, error) { return client.Do(ctx, args...).Result() }
		}
		if direct && driver.SetNXOrScript(args) {
			return process(ctx, client, args)
		}
		if send := methods.Prepare(ctx, args, redis.Nil); send != nil {
			return nil, send
		}
		return nil, func() (any, error) { return client.Do(ctx, args...).Result() }
	}
}

// isDirect reports whether no method of client is overridden, so that the driver can create its commands.
func isDirect(client redis.UniversalClient) bool {
	switch client.(type) {
	case *redis.Client, *redis.ClusterClient, *redis.Ring:
		return true
	}
	return false
}
