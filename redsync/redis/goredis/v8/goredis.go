// Package goredis lets package redsync use the client library github.com/go-redis/redis/v8.
package goredis

import (
	"context"
	"time"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/redsync/internal/dual"
	"github.com/redlatch/redlatch/redsync/redis"
)

// NewPool returns a pool that uses the given client. Pass the pool to redsync.New. If delegate is nil, NewPool returns
// nil, which is an invalid argument for redsync.New.
//
// Each command is sent by a separate goroutine, so that a call can return at its deadline even if the client library
// is still waiting for a reply. The library may then still send the command, and a Redsync releases the key. Each command
// passes through the client's hooks on its own, with the context values of its caller. Keys and values are strings. The
// expiry of an acquire or an automatic renewal, and a spare last argument of a release, are of another type. That type
// implements fmt.Stringer and json.Marshaler, so logs show the plain value. Its method MarshalBinary shows the pool when
// the client writes the command, so hooks must not call that method.
//
// If delegate is a wrapper, the pool calls its methods SetNX, EvalSha and Eval, as redsync does, and cannot count the
// retries. A try that finds the lock taken can then cost one more command, and an Unlock whose reply was lost can fail.
//
// Go-redis 8 closes the connection of a cancelled command.
func NewPool(delegate client.UniversalClient) redis.Pool {
	if nilable.IsNil(delegate) {
		return nil
	}
	return dual.New(goredis.NewNode(describe(delegate)), time.Nanosecond)
}

// NewBatchingPool is like [NewPool], but sends the commands of concurrent calls in one pipeline.
// Pipelines raise the throughput of a process that uses many locks at a time, and need fewer
// connections. Unless delegate is a *redis.Client, NewBatchingPool is the same as NewPool.
//
// NewBatchingPool is safe if the client has no hooks, or hooks that only observe commands. A pipeline
// bypasses the hooks for single commands, and its context has the values of only one of its calls.
// A hook that rewrites or routes commands must therefore do the same in pipelines, and must not
// depend on the context. Otherwise, two clients can hold the same lock.
//
// In a pipeline, each command is a *redis.Cmd.
func NewBatchingPool(delegate client.UniversalClient) redis.Pool {
	if nilable.IsNil(delegate) {
		return nil
	}
	return dual.New(goredis.NewBatchingNode(describe(delegate)), time.Nanosecond)
}

// describe adapts delegate to the code that all versions of go-redis share.
func describe(delegate client.UniversalClient) goredis.Client {
	own := driver.Unwrap[client.Client, client.Cmdable](delegate)
	connections := 0
	var dial func(context.Context) error
	if c := driver.Only[client.Client](own); c != nil {
		options := c.Options()
		connections = options.PoolSize
		if options.Addr != "FailoverClient" { // after Close, its dialer would connect to the sentinels again, for ever
			dial = goredis.DialWith(options.Dialer, options.Network, options.Addr)
		}
	}
	return goredis.Client{
		ID:   delegate,
		Own:  own,
		Nil:  client.Nil,
		Idle: func() int { return int(delegate.PoolStats().IdleConns) },

		Shards:      shards(own),
		Cluster:     driver.Has[client.ClusterClient](own),
		Connections: connections,
		Dial:        dial,
		Connected:   func() bool { return connections == 0 || delegate.PoolStats().TotalConns > 0 }, // a cluster client might block
		Pipeline:    pipeline(delegate),
		Command:     command(delegate),
		Direct:      isDirect(delegate),

		CancelCloses: true,
	}
}

// pipeline returns a function that creates pipelines. It returns nil unless delegate is a plain single-server client.
func pipeline(delegate client.UniversalClient) func(context.Context) (func([]any) goredis.Result, func() error) {
	c, ok := delegate.(*client.Client)
	if !ok {
		return nil
	}
	return func(ctx context.Context) (func([]any) goredis.Result, func() error) {
		p := c.Pipeline()
		return func(args []any) goredis.Result { return p.Do(ctx, args...) }, func() error {
			_, err := p.Exec(ctx)
			return err
		}
	}
}
