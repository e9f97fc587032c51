package rueidis

import (
	"context"
	"reflect"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// Wrapped reports whether adapter is a program's wrapper around the adapter of rueidiscompat or valkeycompat.
func Wrapped(adapter any) bool {
	switch reflect.Indirect(reflect.ValueOf(adapter)).Type().PkgPath() {
	case "github.com/redis/rueidis/rueidiscompat", "github.com/valkey-io/valkey-go/valkeycompat":
		return false
	}
	return driver.MethodsOf(adapter) != nil
}

// Through returns a node that calls the methods of a [Wrapped] adapter, as redsync does. For subscriptions and for
// commands without a method, it uses the client of node, which must come from [NewNode]. Through returns node itself if
// node is nil or the adapter is not wrapped.
func Through(adapter any, node pool.Pool) pool.Pool {
	if node == nil || !Wrapped(adapter) {
		return node
	}
	c := node.(*driver.Node).Commander().(*commander).client
	methods, direct := driver.MethodsOf(adapter), c.Do
	c.Do = func(ctx context.Context, args []any, last bool) (any, error) {
		if send := methods.Prepare(ctx, args, nil); send != nil && !last {
			return send()
		}
		return direct(ctx, args, last)
	}
	c.wrapped = true
	return NewNode(c)
}
