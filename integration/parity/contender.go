package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"
	syncredis "github.com/go-redsync/redsync/v4/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	dropin "github.com/redlatch/redlatch/redsync"
)

// A contender is a lock library.
type contender int

const (
	original contender = iota
	dropIn
	do
	contenders // their number
)

func (c contender) String() string { return [...]string{"redsync", "drop-in", "Do"}[c] }

// expiry is the default of redsync and of the drop-in.
const expiry = 8 * time.Second

// budget returns the mean time after which Lock of redsync gives up. Each of its 32 tries takes two round trips.
func (d deployment) budget() time.Duration { return 31*150*time.Millisecond + 63*d.roundTrip() }

// A job is the work under a lock. The lock is valid until the time that the function until returns, unless the context
// ends first.
type job func(ctx context.Context, until func() time.Time)

// A guard acquires a lock, runs a job and releases the lock. If the error of the release says that the caller no longer
// held the lock, lost is true.
type guard func(ctx context.Context, name string, j job) (lost bool, err error)

// newGuard returns the guard of a contender.
func newGuard(c contender, s situation, sources []source) guard {
	switch c {
	case original:
		rs := instances(s.Client, func() *redsync.Redsync {
			return redsync.New(pools(sources, func(s source) syncredis.Pool { return s.redsync() })...)
		})
		return func(ctx context.Context, name string, j job) (bool, error) {
			return hold(ctx, rs().NewMutex(name), j, func(err error) bool {
				return errors.Is(err, redsync.ErrLockAlreadyExpired) || errors.As(err, new(*redsync.ErrTaken)) || errors.As(err, new(*redsync.ErrNodeTaken))
			})
		}
	case dropIn:
		rs := instances(s.Client, func() *dropin.Redsync { return newDropIn(sources) })
		return func(ctx context.Context, name string, j job) (bool, error) {
			return hold(ctx, rs().NewMutex(name), j, func(err error) bool {
				return errors.Is(err, dropin.ErrLockAlreadyExpired) || errors.As(err, new(*dropin.ErrTaken)) || errors.As(err, new(*dropin.ErrNodeTaken))
			})
		}
	}
	locker := instances(s.Client, func() *redlatch.Locker {
		if sources[0].native == nil {
			return newDropIn(sources).Redlatch()
		}
		return redlatch.New(pools(sources, func(s source) pool.Pool { return s.native() })...)
	})
	options := []redlatch.Option{redlatch.WithExpiry(expiry), redlatch.WithMaxWait(s.Deployment.budget())}
	if k := demands[s.Load].permits; k > 1 {
		options = append(options, redlatch.WithPermits(k))
	}
	return func(ctx context.Context, name string, j job) (bool, error) {
		err := locker().Do(ctx, name, func(ctx context.Context) error {
			j(ctx, redlatch.FromContext(ctx).Until)
			return nil
		}, options...)
		return errors.Is(err, redlatch.ErrLost), err
	}
}

func newDropIn(sources []source) *dropin.Redsync {
	return dropin.New(pools(sources, func(s source) syncredis.Pool { return s.dropIn() })...)
}

// instances returns a function that returns the object of a library for a request.
func instances[T any](c client, create func() T) func() T {
	if c == perRequest {
		return create
	}
	return sync.OnceValue(create)
}

func pools[Pool any](sources []source, create func(source) Pool) []Pool {
	all := make([]Pool, len(sources))
	for i, s := range sources {
		all[i] = create(s)
	}
	return all
}

// A mutex belongs to redsync or to the drop-in.
type mutex interface {
	LockContext(context.Context) error
	Unlock() (bool, error)
	Until() time.Time
}

func hold(ctx context.Context, m mutex, j job, meansLost func(error) bool) (lost bool, err error) {
	if err := m.LockContext(ctx); err != nil {
		return false, err
	}
	j(ctx, m.Until)
	if ok, err := m.Unlock(); !ok {
		return err == nil || meansLost(err), err
	}
	return false, nil
}
