package worker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	syncpool "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/pool/goredis"
)

// These libraries exist only after [Worker.OpenNative].
const (
	Unguarded  peer.Library = "redlatch with `WithRestartGuard(0)`"
	Mutex      peer.Library = "redlatch's `Mutex`"
	Once       peer.Library = "redlatch's `Once`"
	RedsyncJob peer.Library = "redsync with `Extend` instead of `Unlock`"
)

// retention is how long the key of a finished job stays. No such key expires during a measurement.
const retention = time.Minute

// OpenNative replaces the peers by the native calls of redlatch and their counterparts in redsync. All of them share one
// client of go-redis.
func (w *Worker) OpenNative(server string, _ *None) error {
	client := redis.NewClient(&redis.Options{Addr: server})
	locker := redlatch.New(goredis.NewPool(client))
	other := redsync.New(syncpool.NewPool(client))
	w.peers = map[peer.Peer]peer.Do{
		peer.Default.On(peer.GoRedis): withDo(locker),
		Unguarded.On(peer.GoRedis):    withDo(locker.With(redlatch.WithRestartGuard(0))),
		Mutex.On(peer.GoRedis):        withMutex(locker),
		Once.On(peer.GoRedis):         withNewNames("job-a", withOnce(locker)),
		peer.Redsync.On(peer.GoRedis): withRedsync(other, (*redsync.Mutex).Unlock),
		RedsyncJob.On(peer.GoRedis):   withNewNames("job-b", withRedsync(other, (*redsync.Mutex).Extend, redsync.WithExpiry(retention))),
	}
	return nil
}

func withDo(locker *redlatch.Locker) peer.Do {
	return func(ctx context.Context, name string, work func(context.Context) error) error {
		return locker.Do(ctx, name, work)
	}
}

func withMutex(locker *redlatch.Locker) peer.Do {
	return func(ctx context.Context, name string, work func(context.Context) error) error {
		m := locker.NewMutex(name)
		if err := m.Lock(ctx); err != nil {
			return err
		}
		err := work(ctx)
		return errors.Join(err, m.Unlock(ctx))
	}
}

// withOnce returns a Do that fails if it skips its work, because a skipped job would count as a fast call.
func withOnce(locker *redlatch.Locker) peer.Do {
	return func(ctx context.Context, name string, work func(context.Context) error) error {
		ran, err := locker.Once(ctx, name, retention, work)
		if err == nil && !ran {
			return fmt.Errorf("the job %q was skipped", name)
		}
		return err
	}
}

// withRedsync returns a Do that calls finish after the work.
func withRedsync(locker *redsync.Redsync, finish func(*redsync.Mutex) (bool, error), options ...redsync.Option) peer.Do {
	return func(ctx context.Context, name string, work func(context.Context) error) error {
		m := locker.NewMutex(name, options...)
		if err := m.LockContext(ctx); err != nil {
			return err
		}
		workErr := work(ctx)
		ok, err := finish(m)
		if err == nil && !ok {
			err = fmt.Errorf("the lock %q was lost", name)
		}
		return errors.Join(workErr, err)
	}
}

// withNewNames returns a Do that ignores the caller's name, and passes a new one to do in each call.
func withNewNames(purpose string, do peer.Do) peer.Do {
	prefix := ownName(purpose, 0) + "-"
	var calls atomic.Int64
	return func(ctx context.Context, _ string, work func(context.Context) error) error {
		number := calls.Add(1)
		return do(ctx, prefix+strconv.FormatInt(number, 10), work)
	}
}
