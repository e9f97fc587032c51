package redigo

import (
	"context"
	"errors"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A conn simulates the connection to a server. Each Read runs the callback, and then returns the
// reply OK.
type conn struct {
	net.Conn
	reading func()
	closed  chan struct{}
}

func (c conn) Read(b []byte) (int, error) {
	c.reading()
	select {
	case <-c.closed:
		return 0, net.ErrClosed
	default:
		return copy(b, "+OK\r\n"), nil
	}
}
func (conn) Write(b []byte) (int, error)      { return len(b), nil }
func (conn) SetReadDeadline(time.Time) error  { return nil }
func (conn) SetWriteDeadline(time.Time) error { return nil }
func (c conn) Close() error                   { close(c.closed); return nil }

// connected returns a commander whose pool dials connections of type conn.
func connected(t *testing.T, reading func(closed chan struct{})) *commander {
	p := &redis.Pool{MaxIdle: 1, Dial: func() (redis.Conn, error) {
		closed := make(chan struct{})
		return redis.NewConn(conn{reading: func() { reading(closed) }, closed: closed}, 0, 0), nil
	}}
	t.Cleanup(func() { p.Close() })
	return newCommander(p)
}

const testTimeout = 30 * time.Second

// A command does not start a goroutine, even if its context can be cancelled.
func TestNoGoroutineForACommand(t *testing.T) {
	most := 0
	c := connected(t, func(chan struct{}) { most = max(most, runtime.NumGoroutine()) })
	do := func() {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if reply, _, err := c.Do(ctx, testTimeout, "SET", "name", "value"); reply != "OK" || err != nil {
			t.Fatalf("got %v, %v", reply, err)
		}
	}
	before := runtime.NumGoroutine()
	for do(); runtime.NumGoroutine() > before; runtime.Gosched() { // wait until the goroutine that has dialled ends
	}
	runtime.GC() // a collection in progress would make ended goroutines count again
	most = 0
	for range 100 {
		do()
	}
	if most > before {
		t.Errorf("got %d goroutines during a command, want %d", most, before)
	}
}

// If the context of a command is cancelled, the call returns, and the connection is closed. If the
// reply arrives at the same time as the cancellation, the connection is closed before another call
// can use it.
func TestCancelledCommand(t *testing.T) {
	for _, replies := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		c := connected(t, func(closed chan struct{}) {
			if cancel(); !replies {
				<-closed
			}
		})
		_, _, err := c.Do(ctx, testTimeout, "SET", "name", "value")
		if !replies && (!errors.Is(err, context.Canceled) || errors.Is(err, pool.ErrNotSent)) {
			t.Errorf("got %v, want context.Canceled without ErrNotSent", err)
		}
		if idle := c.redisPool.IdleCount(); idle != 0 {
			t.Errorf("with a reply: %v: got %d idle connections after the cancellation, want 0", replies, idle)
		}
	}
}

// batch returns a SET command for each key.
func batch(keys ...string) (commands []*driver.Batched) {
	for _, key := range keys {
		commands = append(commands, &driver.Batched{Args: []any{"SET", key, "value"}})
	}
	return commands
}

// If a caller stops waiting before its batch is sent, only the other commands are sent, and the
// connection remains usable.
func TestBatchWithCancelledCall(t *testing.T) {
	replies := 0
	c := connected(t, func(chan struct{}) { replies++ })
	commands := batch("a", "b")
	commands[0].GiveUp(context.Canceled)
	if results := c.DoAll(t.Context(), testTimeout, commands); replies != 1 || results[1].Reply != "OK" {
		t.Errorf("got %v from %d replies, want a reply to the second command only", results, replies)
	}
	if idle := c.redisPool.IdleCount(); idle != 1 {
		t.Errorf("got %d idle connections, want 1", idle)
	}
}

// A rejecting connection does not send commands for the key "rejected".
type rejecting struct{ redis.Conn }

func (c rejecting) Send(name string, args ...any) error {
	if args[0] == "rejected" {
		return errors.New("the circuit is open")
	}
	return c.Conn.Send(name, args...)
}

// A command that a wrapper rejects must not receive the reply to the next command.
func TestBatchWithRejectedCommand(t *testing.T) {
	c := connected(t, func(chan struct{}) {})
	dial := c.redisPool.Dial
	c.redisPool.Dial = func() (redis.Conn, error) {
		conn, err := dial()
		return rejecting{conn}, err
	}
	if r := c.DoAll(t.Context(), testTimeout, batch("rejected", "b"))[0]; r.Err == nil {
		t.Errorf("got %v, want an error", r.Reply)
	}
}

func TestBatchLeavesReplica(t *testing.T) {
	server := pooltest.NewServer(t)
	server.Answer("SET", "-READONLY You can't write against a read only replica.")
	p := &redis.Pool{MaxIdle: 1, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", server.Addr()) }}
	defer p.Close()
	newCommander(p).DoAll(t.Context(), testTimeout, batch("a", "b"))
	if open := p.ActiveCount(); open != 0 {
		t.Errorf("got %d open connections, want 0", open)
	}
}
