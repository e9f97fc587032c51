package rueidis

import (
	"context"
	"fmt"
	"reflect"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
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

var errNoClient = fmt.Errorf("%w: the method Client of the adapter returns no client", protocol.ErrUnsupported)

// Through returns a node that calls the methods of a [Wrapped] adapter, as redsync does. For subscriptions and for
// commands without a method, it uses the client of node, which must come from [NewNode]. If node is nil, waiting calls
// poll, and such commands fail. Through returns node itself if the adapter is not wrapped.
func Through(adapter any, node pool.Pool) pool.Pool {
	if !Wrapped(adapter) {
		return node
	}
	c := Client{ID: adapter, Do: func(context.Context, []any, bool) (any, error) { return nil, errNoClient }}
	if node != nil {
		c = node.(*driver.Node).Commander().(*commander).client
	}
	methods, direct := driver.MethodsOf(adapter), c.Do
	c.Do = func(ctx context.Context, args []any, last bool) (_ any, err error) {
		if send := methods.Prepare(ctx, args, nil); send != nil && !last {
			return send()
		}
		defer driver.RecoverUnimplemented(&err) // redsync never uses the client behind a wrapper
		return direct(ctx, args, last)
	}
	c.wrapped = true
	return NewNode(c)
}
