package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/redlatch/redlatch"
)

// nightly runs the job in one of the replicas each night, until ctx ends.
func nightly(ctx context.Context, locker *redlatch.Locker, job func(context.Context) error) {
	const period, offset = 24 * time.Hour, 3 * time.Hour // each day at 03:00 UTC
	sleep := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	// A replica that dies in the job leaves one of these locks behind, so the job cannot kill each replica that restarts.
	attempt := func(ctx context.Context) (err error) {
		for _, name := range []string{"lock:nightly:first", "lock:nightly:second"} {
			m := locker.NewMutex(name, redlatch.WithExpiry(period/4), redlatch.WithRestartGuard(0), redlatch.WithStartDelay(0))
			if err = m.TryLock(ctx); err == nil {
				defer m.Unlock(ctx)
				return job(ctx)
			}
		}
		return fmt.Errorf("two replicas may have died in the job: %w", err)
	}
	latest := time.Now().Add(-offset).Truncate(period).Add(offset)
	for due := latest; ctx.Err() == nil; due = due.Add(period) {
		sleep(time.Until(due))
		for ctx.Err() == nil && time.Since(due) < period/4 {
			_, err := locker.Once(ctx, "lock:nightly", period/2, attempt, redlatch.WithMaxWait(period))
			if err == nil || errors.Is(err, redlatch.ErrNotRetained) { // the job has finished
				break
			}
			log.Print("the nightly job has not finished here: ", err)
			sleep(period / 100)
		}
	}
}
