// Package dual wraps a node from a redlatch driver in a pool that both redlatch and the original redsync can use.
package dual

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-redsync/redsync/v4/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// New returns a pool that can be passed to both the original redsync and package redlatch/redsync. The original redsync
// requests connections from the pool, whereas redlatch/redsync calls the node directly. The node must come from a
// redlatch driver. Each command on a connection has the deadline of the context passed to Get. If node is nil, New
// returns nil.
//
// On these connections, PTTL returns -2 for a key that does not exist, and -1 for a key that does not expire. Both
// numbers are multiplied by the given unit, which depends on the client library.
func New(node pool.Pool, unit time.Duration) redis.Pool {
	if node == nil {
		return nil
	}
	return &dualPool{node.(*driver.Node), unit}
}

type dualPool struct {
	*driver.Node
	unit time.Duration
}

// Get implements redsync's redis.Pool. It sends nothing to the server. A nil ctx means context.Background.
func (b *dualPool) Get(ctx context.Context) (redis.Conn, error) {
	if ctx == nil {
		ctx = context.Background()
	}
	return &conn{ctx, b.Commander(), b.unit}, nil
}

// A conn is a virtual connection: the client may send each command on a different real connection.
type conn struct {
	ctx       context.Context // the context passed to Get
	commander protocol.Commander
	unit      time.Duration
}

var _ redis.Conn = (*conn)(nil)

// do sends a command. It copies the strings, because the client can still send them after the context has ended.
func (c *conn) do(args ...any) (any, error) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = strings.Clone(text)
		}
	}
	ctx, end := scope.Single(c.ctx)
	defer end()
	reply, _, err := c.commander.Do(ctx, 0, args...)
	var refusal *pool.ServerError
	if errors.As(err, &refusal) && refusal.Err != nil {
		err = refusal.Err // the error that the client library has returned
	}
	return reply, err
}

func (c *conn) Get(name string) (string, error) {
	reply, err := c.do("GET", name)
	value, _ := reply.(string)
	return value, err
}

func (c *conn) Set(name, value string) (bool, error) {
	reply, err := c.do("SET", name, value)
	return reply == "OK", err
}

func (c *conn) SetNX(name, value string, expiry time.Duration) (bool, error) {
	reply, err := c.do("SET", name, value, "NX", "PX", expiry.Milliseconds())
	return reply == "OK", err
}

func (c *conn) PTTL(name string) (time.Duration, error) {
	reply, err := c.do("PTTL", name)
	n, _ := reply.(int64)
	if n < 0 {
		return time.Duration(n) * c.unit, err
	}
	return time.Duration(n) * time.Millisecond, err
}

func (c *conn) Eval(script *redis.Script, keysAndArgs ...any) (any, error) {
	args := make([]any, 0, 3+len(keysAndArgs))
	args = append(args, "EVALSHA", script.Hash)
	if script.KeyCount >= 0 { // if KeyCount is negative, the caller passes the number of keys as the first argument
		args = append(args, int64(script.KeyCount))
	}
	for _, arg := range keysAndArgs {
		args = append(args, plain(arg))
	}
	reply, err := c.do(args...)
	if err != nil && strings.Contains(err.Error(), "NOSCRIPT ") { // a hook might have wrapped the error
		args[0], args[1] = "EVAL", script.Src
		reply, err = c.do(args...)
	}
	return reply, err
}

func (c *conn) ScriptLoad(script *redis.Script) error {
	reply, err := c.do("SCRIPT", "LOAD", script.Src)
	if hash, ok := reply.(string); ok && err == nil {
		script.Hash = hash
	}
	return err
}

func (c *conn) Close() error { return nil }

// plain converts the argument of a script to a type that a protocol.Commander accepts.
func plain(arg any) any {
	switch arg := arg.(type) {
	case nil:
		return ""
	case string, int64:
		return arg
	case int:
		return int64(arg)
	case []byte:
		return string(arg)
	case bool:
		if arg {
			return int64(1)
		}
		return int64(0)
	}
	return fmt.Sprint(arg)
}
