package peer

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/go-redsync/redsync/v4"
	syncredis "github.com/go-redsync/redsync/v4/redis"

	dropin "github.com/redlatch/redlatch/redsync"
)

// tries is more than a call can use, so only the context limits a wait. An equal number of tries would not be an equal
// limit, because a stall prolongs the tries of each library differently. The number is finite, so that the drop-in
// counts its tries as it does by default.
const tries = 1_000_000

// tunedTimeoutFactor limits each try to 20 ms of the default expiry. WithFailFast alone is not enough beside a hung node:
// after a split vote, redsync still waits for that node, and keeps its key meanwhile.
const tunedTimeoutFactor = 0.0025

// longDelay makes split votes rare, because the waiters seldom disturb the process that has just released the lock.
func longDelay(int) time.Duration { return 250*time.Millisecond + rand.N(time.Second) }

// A mutex belongs to redsync or to the drop-in.
type mutex interface {
	LockContext(context.Context) error
	TryLockContext(context.Context) error
	Extend() (bool, error)
	Unlock() (bool, error)
	validity
}

// A validity tells until when a lock is valid.
type validity interface{ Until() time.Time }

// validityKey is the key under which a context contains a validity.
type validityKey struct{}

func openRedsync(c Config, sources []source) (Do, error) {
	locker := redsync.New(pools(sources, func(s source) syncredis.Pool { return s.redsync() })...)
	options := []redsync.Option{redsync.WithExpiry(c.Expiry), redsync.WithTries(tries)}
	switch c.Peer.Library() {
	case FailFast:
		options = append(options, redsync.WithFailFast(true))
	case Tuned:
		options = append(options, redsync.WithFailFast(true), redsync.WithTimeoutFactor(tunedTimeoutFactor))
	case LongDelays:
		options = append(options, redsync.WithFailFast(true), redsync.WithTimeoutFactor(tunedTimeoutFactor), redsync.WithRetryDelayFunc(longDelay))
	case Restoring:
		options = append(options, redsync.WithSetNXOnExtend())
	}
	return withMutex(c, func(name string) mutex { return locker.NewMutex(name, options...) }), nil
}

func openDropIn(c Config, sources []source) (Do, error) {
	locker := newDropIn(sources)
	options := []dropin.Option{dropin.WithExpiry(c.Expiry), dropin.WithTries(tries)}
	return withMutex(c, func(name string) mutex { return locker.NewMutex(name, options...) }), nil
}

func newDropIn(sources []source) *dropin.Redsync {
	return dropin.New(pools(sources, func(s source) syncredis.Pool { return s.dropIn() })...)
}

// withMutex returns a Do that uses a new mutex for each call.
func withMutex(c Config, newMutex func(name string) mutex) Do {
	extends := c.Peer.Library() == Extending || c.Peer.Library() == Restoring
	lock := mutex.LockContext
	if c.NoWait {
		lock = mutex.TryLockContext
	}
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		m := newMutex(name)
		if err := lock(m, ctx); err != nil {
			return err
		}
		if extends {
			return errors.Join(extendDuring(ctx, m, c.Expiry/3, fn), unlock(m))
		}
		if c.Careful {
			err := extendOrStop(ctx, m, c.Expiry/3, fn)
			return errors.Join(err, unlock(m))
		}
		if c.Judged {
			ctx = context.WithValue(ctx, validityKey{}, m)
		}
		return errors.Join(fn(ctx), unlock(m))
	}
}

// extendRetry is the pause after a failed call of Extend.
const extendRetry = 100 * time.Millisecond

// extendDuring calls fn, and extends the lock after each interval. It retries as long as the lock is valid. After that,
// it cancels the context of fn.
func extendDuring(ctx context.Context, m mutex, interval time.Duration, fn func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	expired := time.AfterFunc(time.Until(m.Until()), cancel)
	defer expired.Stop()
	done := make(chan error)
	go func() { done <- fn(ctx) }()
	for pause := interval; ; {
		select {
		case err := <-done:
			return err
		case <-time.After(pause):
		}
		pause = extendRetry
		if ok, _ := m.Extend(); ok {
			expired.Reset(time.Until(m.Until()))
			pause = interval
		}
	}
}

// unlock uses no context, because a cancelled request must still release its lock, as it does with redlatch.
func unlock(m mutex) error {
	ok, err := m.Unlock()
	switch {
	case ok:
		return nil
	case err == nil:
		return errTaken
	}
	return err
}
