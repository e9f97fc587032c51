// Package oldminiredis tests the oldest supported version of miniredis, which a program gets if its import path lacks
// "/v2". This version has no Pub/Sub, its scripts are not atomic, and their commands reply in other forms.
//
// The tests use the real clock, because this version serves only TCP. Its keys never expire, so a key that a call leaves
// behind blocks all other calls.
package oldminiredis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/redsync"
	dropinpool "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

// patience is longer than any pause of a busy machine.
const patience = time.Minute

func start(t *testing.T) *miniredis.Miniredis {
	server, err := miniredis.Run()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { go server.Close() }) // Close stops listening, but then hangs if a probe is still under way
	return server
}

func connect(t *testing.T, server *miniredis.Miniredis) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: server.Addr(), ReadTimeout: patience})
	t.Cleanup(func() { client.Close() })
	return client
}

// A turn runs the work while it holds a lock.
type turn func(ctx context.Context, client *redis.Client, work func(context.Context) error) error

func newLocker(client *redis.Client) *redlatch.Locker {
	return redlatch.New(goredis.NewPool(client)).With(redlatch.WithExpiry(time.Hour), redlatch.WithNodeTimeout(patience))
}

func do(options ...redlatch.Option) turn {
	return func(ctx context.Context, client *redis.Client, work func(context.Context) error) error {
		l := newLocker(client)
		return errors.Join(l.Do(ctx, "job", work, options...), l.Close(ctx))
	}
}

func doAll(ctx context.Context, client *redis.Client, work func(context.Context) error) error {
	l := newLocker(client)
	return errors.Join(l.DoAll(ctx, []string{"a", "b", "c"}, work), l.Close(ctx))
}

func dropIn(ctx context.Context, client *redis.Client, work func(context.Context) error) error {
	rs := redsync.New(dropinpool.NewPool(client))
	m := rs.NewMutex("job", redsync.WithExpiry(time.Hour), redsync.WithTries(1000),
		redsync.WithRedlatch(redlatch.WithNodeTimeout(patience)))
	if err := m.LockContext(ctx); err != nil {
		return err
	}
	failure := work(ctx)
	_, err := m.UnlockContext(ctx)
	return errors.Join(failure, err, rs.Redlatch().Close(ctx))
}

func TestClientsTakeTurns(t *testing.T) {
	for name, kind := range map[string]struct {
		turn    turn
		holders int32
	}{
		"drop-in":       {dropIn, 1},
		"plain lock":    {do(), 1},
		"permits":       {do(redlatch.WithPermits(2)), 2},
		"several names": {doAll, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := start(t)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			var holders atomic.Int32
			work := func(context.Context) error {
				defer holders.Add(-1)
				if got := holders.Add(1); got > kind.holders {
					return fmt.Errorf("got %d holders, want at most %d", got, kind.holders)
				}
				time.Sleep(100 * time.Millisecond) // makes the other clients wait until they are overdue
				return nil
			}
			var callers sync.WaitGroup
			for range 4 {
				client := connect(t, server)
				for range 2 {
					callers.Go(func() {
						if err := kind.turn(ctx, client, work); err != nil {
							t.Error(err)
						}
					})
				}
			}
			callers.Wait()
		})
	}
}

func TestServerKeepsNoWaitQueue(t *testing.T) {
	server := start(t)
	node := goredis.NewPool(connect(t, server))
	req := protocol.Request{Op: protocol.Acquire, Name: "job", Value: "holder", Expiry: time.Hour, Wait: true, Again: true}
	if got, err := node.Ask(t.Context(), req); got != (protocol.Answer{State: protocol.Yes}) || err != nil {
		t.Errorf("the lock is free: got %+v, %v, want Yes", got, err)
	}
	req.Value = "waiter"
	want := protocol.Answer{State: protocol.Other, Owner: "holder", TTL: time.Hour}
	if got, err := node.Ask(t.Context(), req); got != want || err != nil {
		t.Errorf("the lock is taken: got %+v, %v, want %+v", got, err, want)
	}
	if keys := server.Keys(); len(keys) != 1 {
		t.Errorf("got the keys %q, want only the lock", keys)
	}
}

// A script that does not find its own value tests whether the server is a replica. Here, another client could set or
// delete the key just before that test.
func TestStrangerChangesNoLock(t *testing.T) {
	client := connect(t, start(t))
	node := goredis.NewPool(client)
	var finished atomic.Bool
	var stranger sync.WaitGroup
	defer stranger.Wait()
	defer finished.Store(true)
	for _, op := range []protocol.Op{protocol.Check, protocol.Release} {
		stranger.Go(func() {
			for !finished.Load() {
				if _, err := node.Ask(t.Context(), protocol.Request{Op: op, Name: "job", Value: "stranger"}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 2500 {
		if set, err := client.SetNX(t.Context(), "job", "holder", time.Hour).Result(); !set {
			t.Fatalf("got false, %v, want to acquire the free lock", err)
		}
		if value, err := client.Get(t.Context(), "job").Result(); value != "holder" {
			t.Fatalf("got the value %q, %v, want that of the holder", value, err)
		}
		if err := client.Del(t.Context(), "job").Err(); err != nil {
			t.Fatal(err)
		}
	}
}

// Without atomic scripts, a reader could overwrite the key of a writer.
func TestReadersAreRefused(t *testing.T) {
	server := start(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := do(redlatch.WithShared())(ctx, connect(t, server), func(context.Context) error { return nil })
	if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "in the middle of a script") || ctx.Err() != nil {
		t.Errorf("got %v, want ErrConfig with the reason, before the deadline", err)
	}
	if keys := server.Keys(); len(keys) > 0 {
		t.Errorf("got the keys %q, want none", keys)
	}
}
