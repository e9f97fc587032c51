package task

import (
	"context"
	"sync"
	"testing"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

func TestTasks(t *testing.T) {
	for _, task := range All() {
		for how, do := range map[string]func(context.Context, *redis.Client, *redlatch.Locker, int) error{
			"in one step": func(ctx context.Context, client *redis.Client, _ *redlatch.Locker, call int) error {
				return task.OneStep(ctx, client, call)
			},
			"under a lock": task.Locked,
		} {
			t.Run(task.Name+" "+how, func(t *testing.T) {
				client := redis.NewClient(&redis.Options{Addr: miniredis.RunT(t).Addr()})
				defer client.Close()
				locker := redlatch.New(goredis.NewPool(client))
				if task.Before != nil {
					if err := task.Before(t.Context(), client); err != nil {
						t.Fatal(err)
					}
				}
				const workers, calls = 4, 10
				var all sync.WaitGroup
				for range workers {
					all.Go(func() {
						for call := range calls {
							if err := do(t.Context(), client, locker, call); err != nil {
								t.Error(err)
							}
						}
					})
				}
				all.Wait()
				if err := locker.Close(t.Context()); err != nil {
					t.Error(err)
				}
				if wrong, err := task.Wrong(t.Context(), client, workers*calls); wrong != 0 || err != nil {
					t.Errorf("got %d harmful calls, %v, want none", wrong, err)
				}
			})
		}
	}
}
