package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch"
)

// A Cache stores values that all replicas share, for example in Redis.
type Cache interface {
	Get(ctx context.Context, key string) (value string, found bool, err error)
	Set(ctx context.Context, key, value string) error
}

// Cached returns the value of the key. If the value is missing, one caller computes it while the other callers wait.
//
// If compute fails, only its caller receives the error, and the next caller computes the value. If the process dies,
// the next caller takes over when the lock expires. Give ctx a deadline to limit the whole wait. If thousands of
// callers wait for a slow computation, choose a longer WithMaxWait to reduce the load.
func Cached(ctx context.Context, locker *redlatch.Locker, cache Cache, key string,
	compute func(context.Context) (string, error)) (string, error) {
	for ctx.Err() == nil {
		value, found, err := cache.Get(ctx, key)
		if found || err != nil {
			return value, err
		}
		err = locker.Do(ctx, "lock:cache:"+key, func(ctx context.Context) (err error) {
			if value, found, err = cache.Get(ctx, key); found || err != nil {
				return err // the previous holder has stored the value, or the cache has failed
			}
			if value, err = compute(ctx); err != nil {
				return err
			}
			return cache.Set(ctx, key, value)
		}, redlatch.WithMaxWait(100*time.Millisecond))
		if !errors.Is(err, redlatch.ErrTaken) {
			return value, err
		}
	}
	return "", ctx.Err()
}
