package peer

import (
	"context"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

// redislockRetry is the retry delay in the example of redislock's README. By default, redislock does not wait for a
// lock.
const redislockRetry = 100 * time.Millisecond

// openRedislock returns a Do that waits for at most the expiry if the context has no deadline. redislock has no option
// against that limit, so each measurement in which redislock waits gives all peers a deadline.
func openRedislock(c Config, sources []source) (Do, error) {
	locker := redislock.New(sources[0].goRedis)
	options := &redislock.Options{RetryStrategy: redislock.LinearBackoff(redislockRetry)}
	return locked(func(ctx context.Context, name string) (func(context.Context) error, error) {
		l, err := locker.Obtain(ctx, name, c.Expiry, options)
		return l.Release, err
	}), nil
}

// rueidislockTimeout is how long rueidislock waits for a server's reply. With the default of 20 ms, rueidislock stops
// working for several seconds if the machine is busy.
const rueidislockTimeout = time.Second

// openRueidislock uses the settings that rueidislock's documentation recommends for a single server with Redis 7.0.5 or
// later.
func openRueidislock(c Config) (Do, error) {
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption:   rueidis.ClientOption{InitAddress: c.Servers[:1], ForceSingleClient: true},
		KeyMajority:    1,
		NoLoopTracking: true,
		KeyValidity:    c.Expiry,
		TryNextAfter:   rueidislockTimeout,
	})
	if err != nil {
		return nil, err
	}
	return locked(func(ctx context.Context, name string) (func(context.Context) error, error) {
		_, cancel, err := locker.WithContext(ctx, name)
		return func(context.Context) error { cancel(); return nil }, err
	}), nil
}
