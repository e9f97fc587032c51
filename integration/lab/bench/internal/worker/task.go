package worker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/bench/internal/task"
	"github.com/redlatch/redlatch/pool/goredis"
)

// These constants name the ways to run a [task.Task].
const (
	OneStep   = "in one step"
	UnderLock = "in steps, under a lock"
	Steps     = "in steps, without a lock"
)

// A Job specifies which task to run, how to run it, and when to start and stop.
type Job struct {
	Server, Task, How string
	Start, End        time.Time
}

// Do repeats a task from the time j.Start until the time j.End. It returns how often it did the task.
func (w *Worker) Do(j Job, calls *int) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	client := redis.NewClient(&redis.Options{Addr: j.Server})
	locker := redlatch.New(goredis.NewPool(client))
	if err := client.Ping(ctx).Err(); err != nil {
		return err
	}
	all := task.All()
	t := all[slices.IndexFunc(all, func(t task.Task) bool { return t.Name == j.Task })]
	do := map[string]func(call int) error{
		OneStep:   func(call int) error { return t.OneStep(ctx, client, call) },
		UnderLock: func(call int) error { return t.Locked(ctx, client, locker, call) },
		Steps:     func(call int) error { return t.Steps(ctx, client, call) },
	}[j.How]
	time.Sleep(time.Until(j.Start))
	for ; time.Now().Before(j.End); *calls++ {
		if err := do(*calls); err != nil {
			return err
		}
	}
	return errors.Join(locker.Close(ctx), client.Close())
}
