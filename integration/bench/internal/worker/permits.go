package worker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

// ShareArgs contains the arguments of [Worker.Share].
type ShareArgs struct {
	Server              string
	Permits, Goroutines int
	Hold                time.Duration // how long a goroutine holds a permit
	Start, End          time.Time     // the period that is measured
}

// Shares describes what one process has done in the measured period.
type Shares struct {
	Held     time.Duration // the sum of the times for which its functions ran
	Permits  int64         // how many permits it acquired
	Commands int64         // how many commands its client sent
}

// Share makes goroutines acquire permits of one lock without a pause, from now until the time a.End. Calls
// that still wait at that time are cancelled. The calls have no deadline.
func (w *Worker) Share(a ShareArgs, s *Shares) error {
	var held, permits, commands atomic.Int64
	count := func(n *atomic.Int64, more int) {
		if now := time.Now(); now.After(a.Start) && now.Before(a.End) {
			n.Add(int64(more))
		}
	}
	client := redis.NewClient(&redis.Options{Addr: a.Server})
	client.AddHook(commandCounter(func(n int) { count(&commands, n) }))
	locker := redlatch.New(goredis.NewPool(client)).With(redlatch.WithPermits(a.Permits))
	work := func(context.Context) error {
		count(&permits, 1)
		begin := time.Now()
		time.Sleep(a.Hold)
		from, to := max(0, begin.Sub(a.Start)), min(time.Since(a.Start), a.End.Sub(a.Start))
		held.Add(int64(max(0, to-from)))
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer time.AfterFunc(time.Until(a.End), cancel).Stop()
	name := fmt.Sprint("permits-", a.Permits, "-", a.Goroutines)
	var all errgroup.Group
	for range a.Goroutines {
		all.Go(func() error {
			for ctx.Err() == nil {
				if err := locker.Do(ctx, name, work); err != nil && ctx.Err() == nil {
					return err
				}
			}
			return nil
		})
	}
	err := all.Wait()
	*s = Shares{time.Duration(held.Load()), permits.Load(), commands.Load()}
	return errors.Join(err, locker.Close(context.Background()), client.Close())
}

// A commandCounter is a hook of go-redis that receives the number of commands in each call.
type commandCounter func(commands int)

func (commandCounter) DialHook(next redis.DialHook) redis.DialHook { return next }

func (count commandCounter) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		count(1)
		return next(ctx, cmd)
	}
}

func (count commandCounter) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		count(len(cmds))
		return next(ctx, cmds)
	}
}
