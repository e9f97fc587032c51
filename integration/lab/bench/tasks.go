package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/task"
	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
)

// The function tasks measures the throughput of 16 processes for each task. It compares three versions: a single step,
// several steps under a lock, and several steps without a lock.
func tasks(ctx context.Context, b *bench) error {
	processes := make([]*process.Process, 16)
	for i := range processes {
		var err error
		if processes[i], err = process.Start(ctx); err != nil {
			return err
		}
	}
	client := redis.NewClient(&redis.Options{Addr: b.addresses(1)[0]})
	defer client.Close()
	for _, t := range task.All() {
		for _, how := range []string{worker.OneStep, worker.UnderLock, worker.Steps} {
			if err := client.FlushAll(ctx).Err(); err != nil {
				return err
			}
			if t.Before != nil {
				if err := t.Before(ctx, client); err != nil {
					return err
				}
			}
			calls, err := doAll(processes, worker.Job{Server: client.Options().Addr, Task: t.Name, How: how})
			if err != nil {
				return err
			}
			wrong, err := t.Wrong(ctx, client, calls)
			if err != nil {
				return err
			}
			if wrong > 0 && how != worker.Steps {
				return fmt.Errorf("%s %s: %d of %d calls lost an update or ran twice", t.Name, how, wrong, calls)
			}
			b.results.Add(t.Name+" "+how, float64(calls)/taskLasts.Seconds())
			if how == worker.Steps {
				b.results.Add(t.Name+" harm", 100*float64(wrong)/float64(calls))
			}
		}
	}
	return nil
}

// taskLasts is how long the processes repeat a task in each measurement.
const taskLasts = 300 * time.Millisecond

// doAll makes all processes do the job at the same time. It returns the number of calls.
func doAll(processes []*process.Process, j worker.Job) (calls int, err error) {
	j.Start = time.Now().Add(100 * time.Millisecond) // by then, all processes have connected
	j.End = j.Start.Add(taskLasts)
	counts := make([]int, len(processes))
	var all errgroup.Group
	for i, p := range processes {
		all.Go(func() (err error) {
			counts[i], err = process.Call[int](p, "Do", j)
			return err
		})
	}
	err = all.Wait()
	for _, n := range counts {
		calls += n
	}
	return calls, err
}
