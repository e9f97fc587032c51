package worker

import (
	"context"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// A commandCounter is a hook that counts the commands of clients of go-redis. Unlike MONITOR, it does not slow the servers
// down. It is safe for concurrent use.
type commandCounter struct{ sent atomic.Int64 }

var _ redis.Hook = (*commandCounter)(nil)

func (c *commandCounter) DialHook(next redis.DialHook) redis.DialHook { return next }

func (c *commandCounter) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		c.sent.Add(1)
		return next(ctx, command)
	}
}

func (c *commandCounter) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, commands []redis.Cmder) error {
		c.sent.Add(int64(len(commands)))
		return next(ctx, commands)
	}
}
