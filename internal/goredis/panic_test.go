package goredis

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// idleConnections is like the connection pool of go-redis.
type idleConnections int

func (n *idleConnections) IdleLen() int { return int(*n) }

func TestIdleThatPanics(t *testing.T) {
	c := Client{ID: new(int), Connections: 100, Idle: func() int { panic("no PoolStats") }}.commander()
	if got := c.Idle(); got != driver.AssumedIdle {
		t.Errorf("an unknown client: got %d, want %d", got, driver.AssumedIdle)
	}
	connections := idleConnections(60)
	c.shared = &connections
	if got := c.Idle(); got != 60 {
		t.Errorf("a known pool: got %d, want 60", got)
	}
}

// A client that cannot count its connections might have one, on which the server has executed the command.
func TestConnectedThatPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		c := redialling(false, false, &dials)
		c.Connected = func() bool { panic("no PoolStats") }
		_, _, err := c.commander().Do(t.Context(), 200*time.Millisecond, set...)
		if !errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, pool.ErrNotSent) || dials.Load() != 0 {
			t.Errorf("got %v after %d dials, want ErrNoAnswer without ErrNotSent, and no dial", err, dials.Load())
		}
		time.Sleep(time.Second)
	})
}

func TestOnlyCommandsOfRedsyncPanic(t *testing.T) {
	c := client(func(context.Context, *command) { panic("unexpected call") })
	for _, args := range [][]any{set, release, {"EVAL", "return 0", int64(1), "name", ""}, {"GET", "name"}} {
		_, send := c.client.Command(t.Context(), conventional(args))
		if driver.Try(func() { send() }) {
			t.Errorf("%v: got no panic, want that of the client", args)
		}
	}
	others := [][]any{{"TIME"}, {"INFO"}, {"CONFIG", "GET", "save"}, {"PUBLISH", "inbox", ""}, driver.EmptyWrite(set)}
	for _, args := range others {
		_, _, err := c.Do(t.Context(), 0, args...)
		if !errors.Is(err, protocol.ErrUnsupported) || !errors.Is(err, protocol.ErrNoNotifications) {
			t.Errorf("%v: got %v, want ErrUnsupported and ErrNoNotifications", args, err)
		}
	}
}
