package recipes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// A job fails because another client holds a lock that the job needs. No recipe takes that for "another replica runs the job".
func TestJobFindsInnerLockTaken(t *testing.T) {
	for name, recipe := range map[string]func(context.Context, *redlatch.Locker, func(context.Context) error) error{
		"CleanUp": CleanUp,
		"NewTask": runTaskOnce,
		"Leader":  new(Leader).Run,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				locker := redlatch.New(memory.New())
				request, err := locker.Hold(t.Context(), "lock:customer:1")
				if err != nil {
					t.Fatal(err)
				}
				defer request.Release()
				var failure error
				job := func(ctx context.Context) error {
					failure = locker.NewMutex("lock:customer:1").TryLock(ctx)
					return failure
				}
				if err := recipe(t.Context(), locker, job); failure == nil || !errors.Is(err, failure) {
					t.Errorf("got %v, want the error of the job", err)
				}
			})
		})
	}
}

// runTaskOnce returns the error that gocron receives from a task of NewTask.
func runTaskOnce(_ context.Context, locker *redlatch.Locker, job func(context.Context) error) error {
	scheduler, err := gocron.NewScheduler()
	if err != nil {
		return err
	}
	defer scheduler.Shutdown()
	failures := make(chan error, 1)
	listener := gocron.AfterJobRunsWithError(func(_ uuid.UUID, _ string, err error) { failures <- err })
	once := gocron.OneTimeJob(gocron.OneTimeJobStartImmediately())
	if _, err := scheduler.NewJob(once, NewTask(locker, "billing", time.Minute, job), gocron.WithEventListeners(listener)); err != nil {
		return err
	}
	scheduler.Start()
	select {
	case err := <-failures:
		return err
	case <-time.After(time.Minute):
		return nil
	}
}
