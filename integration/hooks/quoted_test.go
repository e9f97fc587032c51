package hooks

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	original9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/redsync"
	goredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

var dropIns = map[string]func(*redis.Client) *redsync.Redsync{
	"own pool":       func(c *redis.Client) *redsync.Redsync { return redsync.New(goredis9.NewPool(c)) },
	"redsync's pool": func(c *redis.Client) *redsync.Redsync { return redsync.New(original9.NewPool(c)) },
}

// failOnce returns a hook that prints all commands, and fails the first one for the lock "job", before or after sending it.
func failOnce(failure error, sends bool) hook9 {
	var failed atomic.Bool
	return func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
		if !strings.Contains(cmd.String(), "job") || failed.Swap(true) {
			return next(ctx, cmd)
		}
		if sends {
			next(ctx, cmd)
		}
		return failure
	}
}

// A circuit breaker quotes an earlier reply, or a hook quotes the reply to a command of its own.
func TestQuotedReplyDecidesNothing(t *testing.T) {
	for name, open := range dropIns {
		for _, reply := range []string{"redis: nil", "NOPERM no key", "ERR unknown command 'JSON.GET'"} {
			for _, sends := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/sent=%v", name, reply, sends), func(t *testing.T) {
					failure := errors.New("another command has failed: " + reply)
					addr := protocoltest.NewServer(t).Addr()
					newMutex := func() *redsync.Mutex {
						rs := open(failOnce(failure, sends).client(t, addr))
						lockOnce(t, rs)
						return rs.NewMutex("job", redsync.WithExpiry(time.Hour))
					}
					if err := newMutex().TryLock(); !errors.Is(err, failure) {
						t.Errorf("TryLock: got %v, want the error of the hook", err)
					}
					must(t, newMutex().Lock()) // fails if TryLock has left its key, or if Lock does not retry
				})
			}
		}
	}
}

// lockOnce lets a client learn who its server is. Until then, a failed try is repeated as plain SET NX, which a mock may expect.
func lockOnce(t *testing.T, rs *redsync.Redsync) {
	m := rs.NewMutex("first", redsync.WithExpiry(time.Hour))
	must(t, m.Lock())
	_, err := m.Unlock()
	must(t, err)
}

// Depending on its version, go-redis quotes or wraps the null reply of a Sentinel that does not know the master.
func TestUnknownMasterIsReported(t *testing.T) {
	for name, open := range dropIns {
		for _, verb := range []string{"%v", "%w"} {
			failure := fmt.Errorf("redis: all sentinels specified in configuration are unreachable: "+verb, redis.Nil)
			dial := func(context.Context, string, string) (net.Conn, error) { return nil, failure }
			client := redis.NewClient(&redis.Options{Dialer: dial})
			defer client.Close()
			if err := open(client).NewMutex("job", redsync.WithExpiry(time.Hour)).TryLock(); !errors.Is(err, failure) {
				t.Errorf("%s, %s: got %v, want the error of the client", name, verb, err)
			}
		}
	}
}
