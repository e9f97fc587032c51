package recipes

import (
	"context"
	"time"

	"github.com/redlatch/redlatch"
)

// A Journal records the days on which the job has finished, for example in a table of your database.
type Journal interface {
	Has(ctx context.Context, day string) (bool, error)
	Add(ctx context.Context, day string) error
}

// Daily runs the job for a day such as "2030-01-31", unless the job has finished. While another replica runs the job,
// Daily waits as a standby.
//
// All replicas must derive the day in the same time zone. If the job returns an error, Daily returns that error, and a
// standby runs the job at once. If the process dies, a standby runs the job when the lock expires. If the lock is lost,
// the job is cancelled, and this replica becomes a standby.
//
// A cancelled job must return an error, or it counts as finished. The job must be able to start again after a partial
// run. A finished job is repeated if the process dies just before Add. To rule that out, write the record in the same
// transaction as the job's results.
func Daily(ctx context.Context, locker *redlatch.Locker, journal Journal, day string, job func(context.Context) error) error {
	return locker.Lead(ctx, "lock:daily", func(ctx context.Context) error {
		if finished, err := journal.Has(ctx, day); finished || err != nil {
			return err
		}
		if err := job(ctx); err != nil {
			return err
		}
		// The job has finished, so record that even if the pod is being stopped.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		return journal.Add(ctx, day)
	})
}
