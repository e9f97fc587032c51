package redigo

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
)

// replyWait is how long a connection may still wait for its reply after the caller has given up.
const replyWait = 3 * time.Second

// send implements [driver.Sender.Send]. It calls Do, which is the only method that redsync calls. A wrapper might add a
// key prefix in Do, and pass the other methods through.
func (c *commander) send(call *driver.ClientCall) (reply any, resent bool, err error) {
	conn, err := c.pool.GetContext(c.borrowing(call))
	if err != nil {
		return nil, false, notSent(err)
	}
	defer conn.Close()
	if !call.Begin() {
		return nil, false, protocol.NotSent(context.Canceled)
	}
	call.Connected()
	busy := &busyConn{conn: conn}
	call.Context.OnGivenUp(func() { time.AfterFunc(max(call.Awaits, min(call.Left(), replyWait)), busy.interrupt) })
	reply, err = conn.Do(call.Args[0].(string), arguments(call.Args)...)
	busy.finish()
	if err != nil {
		return nil, false, c.leaveReplica(conn, explain(err))
	}
	return plain(reply), false, nil
}

// borrowing returns the context in which a command asks the pool for a connection. A wrapper might read the deadline before
// the command joins the pool's queue.
func (c *commander) borrowing(call *driver.ClientCall) context.Context {
	if _, unwrapped := c.pool.(*redis.Pool); unwrapped {
		return borrower{call}
	}
	return &call.Context
}

// A borrower is the context of a command in a *redis.Pool. The pool passes it on to TestOnBorrowContext and DialContext. If
// the queue limit cancelled such a test, the pool would close all its idle connections.
type borrower struct{ call *driver.ClientCall }

// Deadline implements [context.Context]. The pool's queue never reads the deadline, but each command and each dial does.
func (b borrower) Deadline() (time.Time, bool) {
	b.call.Connected()
	return b.call.Context.Deadline()
}

func (b borrower) Done() <-chan struct{} { return b.call.Context.Done() }
func (b borrower) Err() error            { return b.call.Context.Err() }
func (b borrower) Value(key any) any     { return b.call.Context.Value(key) }

// A busyConn is a connection on which a command waits for its reply.
type busyConn struct {
	mu   sync.Mutex
	conn redis.Conn // nil once the command has returned; guarded by mu
}

// interrupt closes the connection if the command has not returned, and if the connection supports contexts.
func (b *busyConn) interrupt() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn != nil {
		driver.Try(func() { redis.ReceiveContext(b.conn, ended) })
	}
}

// finish records that the command has returned, so that other calls can use the connection.
func (b *busyConn) finish() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.conn = nil
}

// ended is a context whose deadline has passed. If this context is passed to ReceiveContext, redigo
// closes the connection.
var ended, _ = context.WithDeadline(context.Background(), time.Time{})

// leaveReplica returns the error of a command. If a replica has refused the command, and a new connection might reach
// the master, leaveReplica breaks the connection.
func (c *commander) leaveReplica(conn redis.Conn, err error) error {
	if !driver.ReadOnly(err) || c.Paused() {
		return err
	}
	spoil(conn)
	return driver.Replaced(err)
}

// arguments returns a copy of the arguments after a command's name, which a wrapper may edit. Numbers
// have the type int where they fit, as with redis.Script and redsync.
func arguments(args []any) []any {
	args = slices.Clone(args[1:])
	for i, arg := range args {
		if n, ok := arg.(int64); ok && int64(int(n)) == n {
			args[i] = int(n)
		}
	}
	return args
}

// lacksTimeouts reports whether err means that the connection does not support timeouts or
// contexts. In this case, nothing was sent. The dial function of a pool can return such
// connections. Redigo exports no value for this error, so lacksTimeouts compares the text.
func lacksTimeouts(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), errLacksTimeouts.Error())
}

var errLacksTimeouts = errors.New("redis: connection does not support ConnWith")
