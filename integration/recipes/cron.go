// Package recipes contains the code that the pages under docs/ show.
package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch"
)

// CleanUp runs the job in only one of the replicas. Each replica calls CleanUp every ten minutes.
func CleanUp(ctx context.Context, locker *redlatch.Locker, job func(context.Context) error) error {
	acquired := false // job can return the ErrTaken of another lock
	err := locker.Do(ctx, "clean-up", func(ctx context.Context) error {
		acquired = true
		return job(ctx)
	}, redlatch.WithNoWait(), redlatch.WithMinHold(5*time.Minute))
	if !acquired && errors.Is(err, redlatch.ErrTaken) {
		return nil // another replica runs the job, or has already run it
	}
	return err
}
