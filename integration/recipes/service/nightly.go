package main

import (
	"context"
	"errors"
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
	// A replica that dies in the job keeps its permit, so the job cannot kill each replica that restarts.
	attempt := func(ctx context.Context) error {
		permit := locker.NewMutex("lock:nightly:attempts", redlatch.WithPermits(2), redlatch.WithExpiry(period/4), redlatch.WithRestartGuard(0))
		if err := permit.TryLock(ctx); err != nil {
			return err
		}
		defer permit.Unlock(ctx)
		return job(ctx)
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
