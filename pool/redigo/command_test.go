package redigo

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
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

// A cancelled call returns at once. Its connection waits for the reply, but not for ever.
func TestCancelledCommand(t *testing.T) {
	for replyAfter, wantIdle := range map[time.Duration]int{replyWait - 1: 1, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			c := connected(t, func(closed chan struct{}) {
				cancel()
				select {
				case <-closed:
				case <-time.After(replyAfter):
				}
			})
			start := time.Now()
			_, _, err := c.Do(ctx, testTimeout, "SET", "name", "value")
			if !errors.Is(err, context.Canceled) || errors.Is(err, pool.ErrNotSent) || time.Since(start) != 0 {
				t.Errorf("got %v after %v, want context.Canceled without ErrNotSent at once", err, time.Since(start))
			}
			time.Sleep(replyWait)
			synctest.Wait()
			if idle, open := c.own.IdleCount(), c.own.ActiveCount(); idle != wantIdle || open != wantIdle {
				t.Errorf("a reply after %v: got %d idle of %d open connections, want %d of %[4]d", replyAfter, idle, open, wantIdle)
			}
		})
	}
}

// batch returns a SET command for each key.
func batch(keys ...string) (commands []*driver.Outgoing) {
	for _, key := range keys {
		commands = append(commands, &driver.Outgoing{Args: []any{"SET", key, "value"}})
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
	if idle := c.own.IdleCount(); idle != 1 {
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
	dial := c.own.Dial
	c.own.Dial = func() (redis.Conn, error) {
		conn, err := dial()
		return rejecting{conn}, err
	}
	if r := c.DoAll(t.Context(), testTimeout, batch("rejected", "b"))[0]; r.Err == nil {
		t.Errorf("got %v, want an error", r.Reply)
	}
}

func TestBatchLeavesReplica(t *testing.T) {
	server := protocoltest.NewServer(t)
	server.Answer("SET", "-READONLY You can't write against a read only replica.")
	p := &redis.Pool{MaxIdle: 1, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", server.Addr()) }}
	defer p.Close()
	newCommander(p).DoAll(t.Context(), testTimeout, batch("a", "b"))
	if open := p.ActiveCount(); open != 0 {
		t.Errorf("got %d open connections, want 0", open)
	}
}
