package worker

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

const readersLock = "readers"

// FreeReads returns the mean number of commands with which a reader acquires and releases a free lock.
func (w *Worker) FreeReads(server string, mean *float64) error {
	const warmUp, reads = 10, 200 // the first calls also connect, and load the scripts
	var commands atomic.Int64
	client := redis.NewClient(&redis.Options{Addr: server})
	client.AddHook(commandCounter(func(n int) { commands.Add(int64(n)) }))
	return withLocker(client, func(locker *redlatch.Locker) error {
		for i := range warmUp + reads {
			if i == warmUp {
				commands.Store(0)
			}
			if err := read(locker, 0); err != nil {
				return err
			}
		}
		*mean = float64(commands.Load()) / reads
		return nil
	})
}

// WriteArgs contains the arguments of [Worker.Writes].
type WriteArgs struct {
	Server          string
	Readers, Writes int
	Hold            time.Duration // how long a reader holds the lock on average; must be positive
}

// Writes returns the waits of a writer, while readers acquire the same lock without a pause. The writer and each reader
// have their own client and Locker, so only the server orders them.
func (w *Worker) Writes(a WriteArgs, waits *[]time.Duration) error {
	var all errgroup.Group
	start := func(f func(*redlatch.Locker) error) {
		all.Go(func() error { return withLocker(redis.NewClient(&redis.Options{Addr: a.Server}), f) })
	}
	var done atomic.Bool
	for range a.Readers {
		start(func(locker *redlatch.Locker) error {
			for !done.Load() {
				// With equal holds, the readers behind a writer would all release the lock at the same moment.
				if err := read(locker, a.Hold/2+rand.N(a.Hold)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	start(func(locker *redlatch.Locker) error {
		defer done.Store(true)
		for range a.Writes {
			time.Sleep(3 * a.Hold) // the readers return meanwhile
			called := time.Now()
			err := locker.Do(context.Background(), readersLock, func(context.Context) error {
				*waits = append(*waits, time.Since(called))
				return nil
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	return all.Wait()
}

// withLocker calls f with a new Locker, and then closes the Locker and the client.
func withLocker(client *redis.Client, f func(*redlatch.Locker) error) error {
	locker := redlatch.New(goredis.NewPool(client))
	return errors.Join(f(locker), locker.Close(context.Background()), client.Close())
}

func read(locker *redlatch.Locker, hold time.Duration) error {
	return locker.Do(context.Background(), readersLock, func(context.Context) error {
		time.Sleep(hold)
		return nil
	}, redlatch.WithShared())
}
