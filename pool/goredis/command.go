package goredis

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
)

// command returns the Command function of a [goredis.Client]. Hooks and wrappers see the same types
// of commands and the same method calls as with redsync. The second argument is the result of
// [driver.Unwrap].
func command(client redis.UniversalClient, own []any) func(context.Context, []any) (goredis.Command, func() (any, error)) {
	methods, direct := driver.MethodsOf(client), false
	switch client.(type) {
	case *redis.Client, *redis.ClusterClient, *redis.Ring:
		direct = true // no method is overridden, so the driver can create the command and watch its attempts
	}
	pipelines := slices.ContainsFunc(own, isAutoPipeliner)
	if pipelines && own[0] == any(client) {
		methods = nil // only its Do method sends a command on its own
	}
	return func(ctx context.Context, args []any) (goredis.Command, func() (any, error)) {
		if _, ok := driver.SetNX(args); ok && direct {
			cmd := redis.NewBoolCmd(ctx, args...)
			return cmd, func() (any, error) {
				err := client.Process(ctx, cmd)
				return driver.SetReply(cmd.Val(), cmp.Or(err, cmd.Err()), redis.Nil)
			}
		}
		if _, ok := driver.Script(args); ok && direct {
			cmd := redis.NewCmd(ctx, args...)
			return cmd, func() (any, error) {
				err := client.Process(ctx, cmd)
				return cmd.Val(), cmp.Or(err, cmd.Err())
			}
		}
		if send := methods.Prepare(ctx, args, redis.Nil); send != nil {
			if pipelines {
				goredis.Unmark(args)
			}
			return nil, send
		}
		return nil, func() (_ any, err error) {
			if args[0] == "publish" { // the test message of a subscription
				defer driver.RecoverUnimplemented(&err)
			}
			return client.Do(ctx, args...).Result()
		}
	}
}

// isAutoPipeliner reports whether a client of go-redis is a *redis.AutoPipeliner. Older versions lack that type.
func isAutoPipeliner(client any) bool { return reflect.TypeOf(client).Elem().Name() == "AutoPipeliner" }
