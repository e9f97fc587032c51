package recipes

import (
	"context"

	"github.com/hibiken/asynq"

	"github.com/redlatch/redlatch"
)

// LeadAsynq runs a scheduler in one replica at a time, until ctx ends. It calls register at the start of each term.
//
// In register, call scheduler.Register for each task. The options can be nil. Do not call scheduler.Run, which waits
// for a signal and would keep enqueuing after the lock is lost. Cancel ctx on SIGTERM instead.
//
// Use cron expressions, because an interval such as "@every 1h" begins again with each new leader. After a crash, tasks
// are skipped until the lock expires. A task that is due just as the leader changes can be enqueued twice, because the
// clocks of the replicas differ.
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
