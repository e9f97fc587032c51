// Package goredis lets package redsync use the client library github.com/go-redis/redis/v7.
//
// Deprecated: Use go-redis 9 with github.com/redlatch/redlatch/redsync/redis/goredis/v9.
package goredis

import (
	"context"
	"time"

	client "github.com/go-redis/redis/v7"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/redsync/internal/dual"
	"github.com/redlatch/redlatch/redsync/redis"
)

// NewPool returns a pool that uses the given client. Pass the pool to redsync.New. If delegate is nil, NewPool returns
// nil, which is an invalid argument for redsync.New.
//
// The pool calls the same methods of the client as redsync, each in a separate goroutine. A try that finds the lock
// taken can cost one more command, and an Unlock whose reply was lost can fail. Hooks receive the caller's context values
// unless delegate is a wrapper, whose methods take no context.
//
// Deprecated: Use go-redis 9 with github.com/redlatch/redlatch/redsync/redis/goredis/v9.
func NewPool(delegate client.UniversalClient) redis.Pool {
	if nilable.IsNil(delegate) {
		return nil
	}
	own := driver.Unwrap[client.Client, client.Cmdable](delegate)
	connections := 0
	if c := driver.Only[client.Client](own); c != nil {
		connections = c.Options().PoolSize
	}
	methods := driver.MethodsOf(adapter{delegate})
	return dual.New(goredis.NewNode(goredis.Client{
		ID:          delegate,
		Own:         own,
		Nil:         client.Nil,
		Idle:        func() int { return idle(own) },
		Cluster:     driver.Has[client.ClusterClient](own),
		Rehashes:    driver.Has[client.Ring](own),
		Connections: connections,
		Command: func(ctx context.Context, args []any) (goredis.Command, func() (any, error)) {
			if send := methods.Prepare(ctx, args, client.Nil); send != nil {
				return nil, send
			}
			return nil, func() (any, error) { return delegate.DoContext(ctx, args...).Result() }
		},
	}), time.Nanosecond)
}

// idle returns the number of idle connections of the clients that [driver.Unwrap] has found.
func idle(clients []any) (n int) {
	if len(clients) == 0 {
		return driver.AssumedIdle
	}
	for _, c := range clients {
		if c, ok := c.(interface{ PoolStats() *client.PoolStats }); ok {
			n += int(c.PoolStats().IdleConns)
		}
	}
	return n
}

// An adapter gives the client's methods the parameters that [driver.MethodsOf] expects.
type adapter struct{ client client.UniversalClient }

// with binds the client to ctx. A wrapper stays unbound, because an inherited WithContext would strip the wrapper.
func (a adapter) with(ctx context.Context) client.Cmdable {
	switch c := a.client.(type) {
	case *client.Client:
		return c.WithContext(ctx)
	case *client.ClusterClient:
		return c.WithContext(ctx)
	case *client.Ring:
		return c.WithContext(ctx)
	}
	return a.client
}

func (a adapter) SetNX(ctx context.Context, key string, value any, expiry time.Duration) *client.BoolCmd {
	return a.with(ctx).SetNX(key, value, expiry)
}

func (a adapter) Set(ctx context.Context, key string, value any, expiry time.Duration) *client.StatusCmd {
	return a.with(ctx).Set(key, value, expiry)
}

func (a adapter) Eval(ctx context.Context, script string, keys []string, args ...any) *client.Cmd {
	return a.with(ctx).Eval(script, keys, args...)
}

func (a adapter) EvalSha(ctx context.Context, script string, keys []string, args ...any) *client.Cmd {
	return a.with(ctx).EvalSha(script, keys, args...)
}

func (a adapter) Get(ctx context.Context, key string) *client.StringCmd {
	return a.with(ctx).Get(key)
}

func (a adapter) PTTL(ctx context.Context, key string) *client.DurationCmd {
	return a.with(ctx).PTTL(key)
}
