// Package goredis lets package redsync use version 6 of the client library github.com/go-redis/redis.
//
// Deprecated: Use go-redis 9 with github.com/redlatch/redlatch/redsync/redis/goredis/v9.
package goredis

import (
	"context"
	"errors"
	"time"

	client "github.com/go-redis/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
	"github.com/redlatch/redlatch/redsync/internal/dual"
	"github.com/redlatch/redlatch/redsync/redis"
)

// NewPool returns a pool that uses the given client. Pass the pool to redsync.New. If delegate is nil, NewPool returns
// nil, which is an invalid argument for redsync.New.
//
// The pool calls the same methods of the client as redsync, each in a separate goroutine. A try that finds the lock
// taken can cost one more command, and an Unlock whose reply was lost can fail.
//
// Deprecated: Use go-redis 9 with github.com/redlatch/redlatch/redsync/redis/goredis/v9.
func NewPool(delegate *client.Client) redis.Pool {
	if delegate == nil {
		return nil
	}
	methods := driver.MethodsOf(adapter{delegate})
	return dual.New(goredis.NewNode(goredis.Client{
		ID:          delegate,
		Nil:         client.Nil,
		Idle:        func() int { return int(delegate.PoolStats().IdleConns) },
		Connections: driver.PoolSize(delegate),
		Command: func(ctx context.Context, args []any) (goredis.Command, func() (any, error)) {
			send := methods.Prepare(ctx, args, client.Nil)
			if send == nil {
				send = func() (any, error) { return delegate.Do(args...).Result() }
			}
			return nil, func() (any, error) {
				reply, err := send()
				return reply, markRefusal(err)
			}
		},
	}), time.Nanosecond) // the client's method PTTL has already scaled the replies -1 and -2
}

// A refusal is a server's error reply, with the method that identifies such replies in later versions of go-redis.
type refusal struct {
	message string // without the additions of hooks
	err     error
}

func (r refusal) Error() string { return r.message }
func (r refusal) Unwrap() error { return r.err }
func (refusal) RedisError()     {}

// markRefusal returns a refusal if err wraps an error reply. Otherwise it returns err.
func markRefusal(err error) error {
	reply := client.Nil // go-redis does not export the type of error replies
	if errors.As(err, &reply) {
		return refusal{reply.Error(), err}
	}
	return err
}

// An adapter gives the client's methods the parameters that [driver.MethodsOf] expects. It drops the context, which
// go-redis 6 passes neither to hooks nor to connections.
type adapter struct{ client *client.Client }

func (a adapter) SetNX(_ context.Context, key string, value any, expiry time.Duration) *client.BoolCmd {
	return a.client.SetNX(key, value, expiry)
}

func (a adapter) Set(_ context.Context, key string, value any, expiry time.Duration) *client.StatusCmd {
	return a.client.Set(key, value, expiry)
}

func (a adapter) Eval(_ context.Context, script string, keys []string, args ...any) *client.Cmd {
	return a.client.Eval(script, keys, args...)
}

func (a adapter) EvalSha(_ context.Context, script string, keys []string, args ...any) *client.Cmd {
	return a.client.EvalSha(script, keys, args...)
}

func (a adapter) Get(_ context.Context, key string) *client.StringCmd {
	return a.client.Get(key)
}

func (a adapter) PTTL(_ context.Context, key string) *client.DurationCmd {
	return a.client.PTTL(key)
}
