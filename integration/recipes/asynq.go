package recipes

import (
	"context"

	"github.com/hibiken/asynq"

	"github.com/redlatch/redlatch"
)

// LeadAsynq runs a scheduler in one replica at a time, until ctx ends. It calls register at the start of each term.
func LeadAsynq(ctx context.Context, locker *redlatch.Locker, server asynq.RedisConnOpt, options *asynq.SchedulerOpts,
	register func(*asynq.Scheduler) error) error {
	return locker.Lead(ctx, "lock:asynq", func(ctx context.Context) error {
		scheduler := asynq.NewScheduler(server, options) // a scheduler cannot start again after Shutdown
		if err := scheduler.Start(); err != nil {
			return err
		}
		defer scheduler.Shutdown()
		if err := register(scheduler); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
}
