package goredis

import (
	"cmp"
	"context"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
)

// command returns the Command function of a [goredis.Client]. Hooks and wrappers see the same types
// of commands and the same method calls as with redsync.
func command(delegate client.UniversalClient) func(context.Context, []any) (goredis.Command, func() (any, error)) {
	methods, direct := driver.MethodsOf(delegate), isDirect(delegate)
	return func(ctx context.Context, args []any) (goredis.Command, func() (any, error)) {
		if _, ok := driver.SetNX(args); ok && direct {
			cmd := client.NewBoolCmd(ctx, args...)
			return cmd, func() (any, error) {
				err := delegate.Process(ctx, cmd)
				return driver.SetReply(cmd.Val(), cmp.Or(err, cmd.Err()), client.Nil)
			}
		}
		if _, ok := driver.Script(args); ok && direct {
			cmd := client.NewCmd(ctx, args...)
			return cmd, func() (any, error) {
				err := delegate.Process(ctx, cmd)
				return cmd.Val(), cmp.Or(err, cmd.Err())
			}
		}
		if send := methods.Prepare(ctx, args, client.Nil); send != nil {
			return nil, send
		}
		return nil, func() (any, error) { return delegate.Do(ctx, args...).Result() }
	}
}

// isDirect reports whether no method of delegate is overridden, so that the driver can create its commands.
func isDirect(delegate client.UniversalClient) bool {
	switch delegate.(type) {
	case *client.Client, *client.ClusterClient, *client.Ring:
		return true
	}
	return false
}
