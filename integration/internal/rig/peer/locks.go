package peer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/redis/rueidis/rueidislock"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
)

// Redlatch returns a Locker with clients of its own. The peer that c names must be one of the redlatch peers.
func Redlatch(c Config) (*redlatch.Locker, error) { return new(Clients).locker(c) }

// guardTime is the expiry and the restart guard of the library Guarded. The guard's duration does not change the
// commands, and a short one spares the benchmark a long wait.
const guardTime = 2 * time.Second

func (cs *Clients) locker(c Config) (*redlatch.Locker, error) {
	pools, err := each(c.Servers, func(server string) (pool.Pool, error) { return cs.redlatchPool(c, server) })
	if err != nil {
		return nil, err
	}
	locker := redlatch.New(pools...)
	if c.Peer.Library() == Guarded {
		return locker.With(redlatch.WithFence(), redlatch.WithExpiry(guardTime), redlatch.WithRestartGuard(guardTime)), nil
	}
	return locker.With(redlatch.WithExpiry(c.Expiry)), nil
}

func (cs *Clients) openRedlatch(c Config) (Do, error) {
	locker, err := cs.locker(c)
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		return locker.Do(ctx, name, fn)
	}, err
}

func (cs *Clients) redlatchPool(c Config, server string) (pool.Pool, error) {
	ofRedigo, ofGoRedis, ofRueidis := redigo.NewPool, goredis.NewPool, rueidis.NewPool
	if c.Peer.Library() == Batching {
		ofRedigo, ofGoRedis, ofRueidis = redigo.NewBatchingPool, goredis.NewBatchingPool, rueidis.NewBatchingPool
	}
	switch c.Peer.Client() {
	case Redigo:
		client, err := cs.redigo(server)
		return ofRedigo(client), err
	case GoRedis, AutoPipeline:
		client, err := cs.goRedis(c, server)
		return ofGoRedis(client), err
	case Rueidis:
		client, err := cs.rueidis(server)
		return ofRueidis(client), err
	}
	return nil, fmt.Errorf("unknown client library %q", c.Peer.Client())
}

func (cs *Clients) openRedsync(c Config) (Do, error) {
	pools, err := each(c.Servers, func(server string) (redsyncredis.Pool, error) { return cs.redsyncPool(c, server) })
	if err != nil {
		return nil, err
	}
	locker := redsync.New(pools...)
	options := []redsync.Option{redsync.WithExpiry(c.Expiry), redsync.WithTries(math.MaxInt), redsync.WithFailFast(c.Peer.Library() == FailFast)}
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		m := locker.NewMutex(name, options...)
		if err := m.LockContext(ctx); err != nil {
			return err
		}
		result := fn(ctx)
		if ok, err := m.UnlockContext(ctx); !ok {
			return errors.Join(result, errTaken, err)
		}
		return result
	}, nil
}

func (cs *Clients) redsyncPool(c Config, server string) (redsyncredis.Pool, error) {
	switch c.Peer.Client() {
	case Redigo:
		client, err := cs.redigo(server)
		return redsyncredigo.NewPool(client), err
	case GoRedis, AutoPipeline:
		client, err := cs.goRedis(c, server)
		return redsyncgoredis.NewPool(client), err
	case Rueidis:
		client, err := cs.rueidis(server)
		if err != nil {
			return nil, err
		}
		return redsyncrueidis.NewPool(rueidiscompat.NewAdapter(client)), nil
	}
	return nil, fmt.Errorf("unknown client library %q", c.Peer.Client())
}

// redislockRetry is the retry delay in the example of redislock's README. By default, redislock does not wait for a
// lock.
const redislockRetry = 100 * time.Millisecond

func (cs *Clients) openRedislock(c Config) (Do, error) {
	client, err := cs.goRedis(c, c.Servers[0])
	if err != nil {
		return nil, err
	}
	locker := redislock.New(client)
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
		ClientOption:   rueidisOption(c.Servers[0]),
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
