// Package recipes contains the code that the pages under docs/ show.
package recipes

import (
	"context"
	"time"

	"github.com/redlatch/redlatch"
)

// CleanUp runs the job in one of the replicas, and in another one if that run fails. Each replica calls CleanUp every ten minutes.
func CleanUp(ctx context.Context, locker *redlatch.Locker, job func(context.Context) error) error {
	_, err := locker.Once(ctx, "clean-up", 5*time.Minute, job, redlatch.WithMaxWait(10*time.Minute))
	return err
}
