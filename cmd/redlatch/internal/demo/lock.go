package demo

import (
	"context"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
)

// releaseTimeout is how long an exiting replica waits for pending releases once a quorum responds.
const releaseTimeout = 150 * time.Millisecond

// expiry is chosen explicitly, so that the lock is not renewed. The referee ends a turn at the time that the replica has announced.
const expiry = 8 * time.Second

// AcquireOn returns a function that acquires the lock with the given name on the servers. After the last release, call
// the returned done function, which waits for servers that have not confirmed a release yet.
func AcquireOn(c *servers.Configuration, name string) (acquire Acquire, done func()) {
	locker := c.Locker()
	mutex := locker.NewMutex(name, redlatch.WithExpiry(expiry))
	acquire = func(ctx context.Context) (time.Time, func() error, error) {
		if err := mutex.Lock(ctx); err != nil {
			return time.Time{}, nil, c.Explain(err)
		}
		return mutex.Until(), func() error { return c.Explain(mutex.Unlock(context.Background())) }, nil
	}
	return acquire, func() { c.CloseInterrupted(locker, name, releaseTimeout) }
}
