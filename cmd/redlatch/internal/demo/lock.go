package demo

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
)

// releaseTimeout is how long an exiting replica waits for the servers to confirm that they have released the lock.
const releaseTimeout = 150 * time.Millisecond

// AcquireOn returns a function that acquires the lock with the given name on the servers. After the last release, call
// the returned done function, which waits briefly for servers that have not confirmed a release yet.
func AcquireOn(c *servers.Configuration, name string) (acquire Acquire, done func()) {
	locker := c.Locker()
	mutex := locker.NewMutex(name)
	acquire = func(ctx context.Context) (time.Time, func() error, error) {
		if err := mutex.Lock(ctx); err != nil {
			return time.Time{}, nil, c.Explain(err)
		}
		return mutex.Until(), func() error { return c.Explain(mutex.Unlock(context.Background())) }, nil
	}
	return acquire, func() {
		ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
		defer cancel()
		locker.Close(ctx)
	}
}
