package search

import (
	"context"

	redis8 "github.com/go-redis/redis/v8"
	"github.com/redis/go-redis/v9"
)

// A tracer is a hook that prints each single command before go-redis 9 looks for a connection.
type tracer struct{}

func (tracer) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		_ = cmd.String()
		return next(ctx, cmd)
	}
}

func (tracer) DialHook(next redis.DialHook) redis.DialHook { return next }

func (tracer) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// A tracer8 is a [tracer] for go-redis 8.
type tracer8 struct{}

func (tracer8) BeforeProcess(ctx context.Context, cmd redis8.Cmder) (context.Context, error) {
	_ = cmd.String()
	return ctx, nil
}

func (tracer8) AfterProcess(context.Context, redis8.Cmder) error { return nil }

func (tracer8) BeforeProcessPipeline(ctx context.Context, _ []redis8.Cmder) (context.Context, error) {
	return ctx, nil
}

func (tracer8) AfterProcessPipeline(context.Context, []redis8.Cmder) error { return nil }
