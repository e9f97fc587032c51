package search

import (
	"context"
	"math"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsync8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	redsyncdriver "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/pool/rueidis"
	dropin "github.com/redlatch/redlatch/redsync"
	dropin8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropindriver "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// A mutex comes from redsync or from the drop-in.
type mutex interface {
	LockContext(context.Context) error
	TryLockContext(context.Context) error
	UnlockContext(context.Context) (bool, error)
	Extend() (bool, error)
	Valid() (bool, error)
	Value() string
	Until() time.Time
}

// A library connects one process to the servers.
type library func(*setup, []client) process

// A process contains the calls of a library.
type process struct {
	newMutex newMutex
	keep     keeper
	close    func(context.Context) error // nil with redsync
}

// A newMutex creates the mutexes of one process. Unless value is empty, the mutex takes over the lock with that value.
type newMutex func(name, value string, generate generator) mutex

type generator = func() (string, error)

func withRedsync(s *setup, clients []client) process {
	rs := redsync.New(pools(clients, redsyncdriver.NewPool, redsync8.NewPool, redsyncredigo.NewPool, redsyncrueidis.NewPool)...)
	all := options[redsync.Option, redsync.DelayFunc]{
		redsync.WithExpiry, redsync.WithRetryDelay, redsync.WithRetryDelayFunc, redsync.WithTries,
		redsync.WithDriftFactor, redsync.WithTimeoutFactor, redsync.WithFailFast, redsync.WithShufflePools,
		redsync.WithGenValueFunc, redsync.WithValue, redsync.WithSetNXOnExtend,
	}
	newMutex := func(name, value string, generate generator) mutex {
		return rs.NewMutex(name, all.choose(s, value, generate)...)
	}
	return process{newMutex, keepInLoop, nil}
}

func withRedlatch(s *setup, clients []client) process {
	if s.api == "Do" {
		locker := newLocker(s, clients)
		return process{keep: keepWith(locker), close: locker.Close}
	}
	rs := newDropIn(clients)
	all := options[dropin.Option, dropin.DelayFunc]{
		dropin.WithExpiry, dropin.WithRetryDelay, dropin.WithRetryDelayFunc, dropin.WithTries,
		dropin.WithDriftFactor, dropin.WithTimeoutFactor, dropin.WithFailFast, dropin.WithShufflePools,
		dropin.WithGenValueFunc, dropin.WithValue, dropin.WithSetNXOnExtend,
	}
	newMutex := func(name, value string, generate generator) mutex {
		return rs.NewMutex(name, all.choose(s, value, generate)...)
	}
	return process{newMutex, keepInLoop, rs.Redlatch().Close}
}

func newDropIn(clients []client) *dropin.Redsync {
	return dropin.New(pools(clients, dropindriver.NewPool, dropin8.NewPool, dropinredigo.NewPool, dropinrueidis.NewPool)...)
}

func newLocker(s *setup, clients []client) *redlatch.Locker {
	if s.client == "go-redis-8" { // only the drop-in has this driver
		return newDropIn(clients).Redlatch()
	}
	ofRueidis := func(c rueidiscompat.Cmdable) pool.Pool { return rueidis.NewPool(c.Client()) }
	return redlatch.New(pools(clients, goredis.NewPool, nil, redigo.NewPool, ofRueidis)...)
}

// options contains all options of a library.
type options[Option any, DelayFunc ~func(int) time.Duration] struct {
	expiry, delay     func(time.Duration) Option
	delayFunc         func(DelayFunc) Option
	tries             func(int) Option
	drift, timeout    func(float64) Option
	failFast, shuffle func(bool) Option
	generate          func(generator) Option
	value             func(string) Option
	setNX             func() Option
}

func (o *options[Option, DelayFunc]) choose(s *setup, value string, generate generator) []Option {
	chosen := []Option{o.expiry(s.expiry), o.failFast(s.failFast), o.shuffle(s.shuffle)}
	addIf := func(wanted bool, option Option) {
		if wanted {
			chosen = append(chosen, option)
		}
	}
	addIf(s.tries > 0, o.tries(s.tries))
	addIf(s.api == "Do", o.tries(math.MaxInt)) // only the time limits the wait of Do
	addIf(s.delay > 0, o.delay(s.delay))
	addIf(s.backoff, o.delayFunc(backoff))
	addIf(s.driftFactor > 0, o.drift(s.driftFactor))
	addIf(s.timeout > 0, o.timeout(s.timeout))
	addIf(s.values != "random", o.generate(generate))
	addIf(value != "", o.value(value))
	addIf(s.setNX, o.setNX())
	return chosen
}

func backoff(tries int) time.Duration { return 10 * time.Millisecond << min(tries, 6) }
