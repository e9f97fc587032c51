package goredis

import (
	"context"
	"testing"
	"time"

	client "github.com/go-redis/redis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/redsync/internal/dual/dualtest"
	"github.com/redlatch/redlatch/redsync/redis"
)

// opened returns the node that uses c, and closes c when the test ends.
func opened(t testing.TB, c *client.Client) pool.Pool {
	t.Cleanup(func() { c.Close() })
	return NewPool(c).(pool.Pool)
}

// plain returns a goredistest.Kind, a function that creates a client with the given options.
func plain(options client.Options) goredistest.Kind {
	return func(t testing.TB, addr string) pool.Pool {
		options := options // the client keeps a pointer to its options
		options.Addr = addr
		options.PoolTimeout, options.ReadTimeout = time.Minute, time.Hour // the defaults are too short for a busy machine
		return opened(t, client.NewClient(&options))
	}
}

var kinds = map[string]goredistest.Kind{
	"plain":   plain(client.Options{}),
	"retries": plain(client.Options{MaxRetries: 3}),
	// After PoolSize failed dials, go-redis does not dial again for a second.
	"limited": plain(client.Options{PoolSize: 1}),
}

func TestConformance(t *testing.T) { goredistest.RunKinds(t, kinds) }

func TestCommandCount(t *testing.T) { pooltest.RunCommands(t, kinds["plain"]) }

func TestNewPoolOfNil(t *testing.T) {
	if got := NewPool(nil); got != nil {
		t.Errorf("got %v, want nil", got)
	}
}

func TestDual(t *testing.T) {
	dualtest.Run(t, func(t testing.TB, addr string) redis.Pool { return kinds["plain"](t, addr).(redis.Pool) })
}

// The hook selects commands by the types that they have with redsync.
func TestWrappedByHook(t *testing.T) {
	drivertest.RunWithoutValues(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
		c := client.NewClient(&client.Options{Addr: addr, PoolSize: 32, ReadTimeout: time.Minute})
		c.WrapProcess(func(next func(client.Cmder) error) func(client.Cmder) error {
			return func(cmd client.Cmder) error {
				if _, usual := cmd.(*client.BoolCmd); cmd.Name() == "set" && !usual {
					return next(cmd)
				}
				return h.Around(c.Context(), cmd.Name(), cmd.Args()[1:], func(context.Context) error {
					return next(cmd)
				})
			}
		})
		return opened(t, c)
	})
}
