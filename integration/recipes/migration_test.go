package recipes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// This file tests the table "After the migration" in docs/from-redsync.md.

// A dropInPool lets the drop-in use a server in memory. The drop-in never calls Get of such a pool.
type dropInPool struct{ *pooltest.Faulty }

func (dropInPool) Get(context.Context) (redis.Conn, error) { return nil, errors.ErrUnsupported }

func newRedsync() (*redsync.Redsync, *pooltest.Faulty) {
	server := pooltest.Wrap(memory.New())
	return redsync.New(dropInPool{server}), server
}

func isError[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func TestNativeErrorsDoNotMatchThoseOfTheDropIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rs, server := newRedsync()
		want := func(err, native error) {
			t.Helper()
			old := errors.Is(err, redsync.ErrFailed) || errors.Is(err, redsync.ErrLockAlreadyExpired) || errors.Is(err, redsync.ErrExtendFailed) ||
				isError[*redsync.ErrTaken](err) || isError[*redsync.ErrNodeTaken](err) || isError[*redsync.RedisError](err)
			if old || !errors.Is(err, native) {
				t.Errorf("got %v, which matches an error of the drop-in: %t, want only %v", err, old, native)
			}
		}
		mutex := rs.Redlatch().NewMutex("report", redlatch.WithExpiry(expiry))
		if err := mutex.Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		want(rs.Redlatch().NewMutex("report").TryLock(t.Context()), redlatch.ErrTaken)

		time.Sleep(2 * expiry) // with WithExpiry, a Mutex is not renewed
		want(mutex.Extend(t.Context()), redlatch.ErrLost)
		want(mutex.Unlock(t.Context()), redlatch.ErrLost)

		server.Refuse(errors.New("the network is down"))
		err := mutex.TryLock(t.Context())
		want(err, redlatch.ErrNoQuorum)
		if !isError[*redlatch.NodeError](err) {
			t.Errorf("got %v, want a NodeError", err)
		}
		server.Refuse(nil)
		time.Sleep(time.Minute) // for the cleanup
	})
}

func TestNativeCallsWaitAndRenew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rs, _ := newRedsync()
		if err := rs.NewMutex("report").Lock(); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		err := rs.Redlatch().Do(t.Context(), "report", func(ctx context.Context) error {
			if waited := time.Since(start); waited < expiry || waited > expiry+time.Second {
				t.Errorf("Do has waited for %v, want the expiry of the drop-in's lock", waited)
			}
			time.Sleep(time.Minute)

			start = time.Now()
			err := rs.NewMutex("report", redsync.WithRedlatch(redlatch.WithMaxWait(time.Minute))).Lock()
			if waited := time.Since(start); !errors.Is(err, redsync.ErrFailed) || waited > 8*time.Second {
				t.Errorf("the drop-in: got %v after %v, want ErrFailed after about 5 s", err, waited)
			}
			return ctx.Err()
		})
		if err != nil {
			t.Error(err)
		}
	})
}
