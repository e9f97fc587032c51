package main

import (
	"context"
	"log"
	"time"

	"github.com/redlatch/redlatch"
)

// nightly runs the job in one of the replicas each night, until ctx ends.
func nightly(ctx context.Context, locker *redlatch.Locker, job func(context.Context) error) {
	const period, offset = 24 * time.Hour, 3 * time.Hour // each day at 03:00 UTC
	latest := time.Now().Add(-offset).Truncate(period).Add(offset)
	for due := latest; ; due = due.Add(period) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(due)):
		}
		if time.Since(due) > period/4 {
			continue // too late for this night
		}
		if _, err := locker.Once(ctx, "lock:nightly", period/2, job, redlatch.WithMaxWait(period)); err != nil {
			log.Print("the nightly job has not finished here: ", err)
		}
	}
}
