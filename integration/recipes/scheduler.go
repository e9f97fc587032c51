package recipes

import (
	"context"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/redlatch/redlatch"
)

// NewTask returns a task that runs the job in one replica per period, and cancels the job if the lock is lost.
//
// Do not use the task with a gocron.DurationJob, whose interval each replica counts from its own start. A replica that
// stands by reports a success to gocron's listeners and monitors when the job has finished elsewhere.
func NewTask(locker *redlatch.Locker, name string, period time.Duration, job func(context.Context) error) gocron.Task {
	return gocron.NewTask(func(ctx context.Context) error {
		_, err := locker.Once(ctx, "lock:job:"+name, period/2, job, redlatch.WithMaxWait(period))
		return err
	})
}

// LeadGocron runs all jobs in one replica at a time, until ctx ends. It calls addJobs at the start of each term.
//
// Each job must take a context.Context as its first argument, and return promptly when that context is cancelled. If a
// job can take longer than its period, add gocron.WithSingletonMode, so that the leader does not start it a second
// time.
func LeadGocron(ctx context.Context, locker *redlatch.Locker, addJobs func(gocron.Scheduler) error) error {
	return locker.Lead(ctx, "lock:gocron", func(ctx context.Context) error {
		scheduler, err := gocron.NewScheduler(gocron.WithStopTimeout(time.Hour))
		if err != nil {
			return err
		}
		defer scheduler.Shutdown() // cancels the contexts of the jobs, and waits until the jobs have returned
		if err := addJobs(scheduler); err != nil {
			return err
		}
		scheduler.Start()
		<-ctx.Done()
		return nil
	})
}
