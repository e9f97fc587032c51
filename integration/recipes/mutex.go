package recipes

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

// LockerOnThreeServers returns a Locker that runs Redlock.
func LockerOnThreeServers(a, b, c *redis.Client) *redlatch.Locker {
	return redlatch.New(goredis.NewPool(a), goredis.NewPool(b), goredis.NewPool(c)) // any two servers grant a lock
}

// LockAndUnlock places an order under a Mutex.
func LockAndUnlock(ctx context.Context, locker *redlatch.Locker, placeOrder func(context.Context) error) error {
	mutex := locker.NewMutex("lock:cart:7")
	if err := mutex.Lock(ctx); err != nil { // waits until the lock is free, or ctx ends
		return err
	}
	defer mutex.Unlock(ctx) // works even if ctx has been cancelled
	return placeOrder(ctx)
}

// HoldAndRelease synchronizes a repository under a lock that is renewed until Release.
func HoldAndRelease(ctx context.Context, locker *redlatch.Locker, synchronize func(context.Context) error) error {
	held, err := locker.Hold(ctx, "lock:repository:42")
	if err != nil {
		return err
	}
	defer held.Release()
	return synchronize(held.Context()) // that context is cancelled if the lock is lost
}

// InsteadOfObtain replaces Obtain without options, and Release, of github.com/bsm/redislock.
func InsteadOfObtain(ctx context.Context, locker *redlatch.Locker, key string, ttl time.Duration, work func(context.Context) error) error {
	mutex := locker.NewMutex(key, redlatch.WithExpiry(ttl))
	if err := mutex.TryLock(ctx); err != nil {
		return err
	}
	defer mutex.Unlock(ctx)
	return work(ctx)
}
