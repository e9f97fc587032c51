package redigo

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
)

// networkConn is the type of the connections that redis.Dial returns.
var networkConn = reflect.TypeOf(redis.NewConn(nil, 0, 0))

// unwrapped reports whether conn is known to lead to the network through redigo's code alone. Only
// then is DoWithTimeout sure to send the same command as Do.
//
// A redis.Pool hides the dialled connection in the field pc.c. If a later version of redigo renames
// that field, all connections count as wrapped, which only costs speed.
func unwrapped(conn redis.Conn) bool {
	v := reflect.ValueOf(conn)
	for _, name := range [...]string{"pc", "c"} {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct || v.Type().PkgPath() != networkConn.Elem().PkgPath() {
			return false
		}
		v = v.FieldByName(name)
	}
	return v.Kind() == reflect.Interface && !v.IsNil() && v.Elem().Type() == networkConn
}

// exchangeWrapped is like [exchange], but calls Do, which is the only method that redsync calls. A
// wrapper might add a key prefix in Do and pass the other methods through. Do has no timeout, so it
// runs in a separate goroutine. That goroutine also releases the connection.
func (c *commander) exchangeWrapped(ctx context.Context, conn redis.Conn, timeout time.Duration, args []any) (any, error) {
	ctx, cancel := driver.WithTimeout(ctx, timeout)
	defer cancel()
	name, own := args[0].(string), arguments(args)
	reply, err := aside.Run(ctx, &c.aside, nil, func() (reply any, err error) {
		defer func() { c.finish(conn, err) }()
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		defer interrupt(ctx, conn)()
		return conn.Do(name, own...)
	}, func(any) {})
	if err == aside.ErrFull {
		c.release(conn)
	}
	return reply, err
}

// arguments returns a copy of the arguments after a command's name, which a wrapper may edit. Numbers
// have the type int where they fit, as with redis.Script and redsync.
func arguments(args []any) []any {
	args = slices.Clone(args[1:])
	for i, arg := range args {
		if n, ok := arg.(int64); ok && int64(int(n)) == n {
			args[i] = int(n)
		}
	}
	return args
}

// lacksTimeouts reports whether err means that the connection does not support timeouts or
// contexts. In this case, nothing was sent. The dial function of a pool can return such
// connections. Redigo exports no value for this error, so lacksTimeouts compares the text.
func lacksTimeouts(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "redis: connection does not support ConnWith")
}
