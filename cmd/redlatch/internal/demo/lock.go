package demo

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
)

// releaseTimeout is how long a replica waits for pending releases before it exits.
const releaseTimeout = 150 * time.Millisecond

// AcquireOn returns a function that acquires the lock with the given name on the servers. After the last release, call
// done(), which waits briefly for servers that have not confirmed a release yet.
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
