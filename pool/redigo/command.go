package redigo

import (
	"context"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// Do implements [pool.Commander].
func (c *commander) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	start := time.Now() // the timeout includes the wait for a connection
	conn, cancel, err := c.get(ctx, timeout)
	defer cancel()
	if err != nil {
		return nil, false, notSent(err)
	}
	left := timeout
	if timeout > 0 {
		if left = timeout - time.Since(start); left <= 0 {
			c.release(conn)
			return nil, false, pool.NotSent(pool.NoAnswer(timeout))
		}
	}
	if unwrapped(conn) {
		reply, err = exchange(ctx, conn, left, args)
		c.finish(conn, err)
	} else {
		reply, err = c.exchangeWrapped(ctx, conn, left, args)
	}
	if err == aside.ErrFull {
		return nil, false, pool.NotSent(driver.EndError(ctx, timeout))
	}
	if err != nil {
		return nil, false, explain(ctx, timeout, err)
	}
	return plain(reply), false, nil
}

// inlineBytes is the maximum size of a command that is written without a deadline. Such a write
// cannot block: no other command is being sent on the connection, so the socket's buffer has enough
// room.
const inlineBytes = 4 << 10

// exchange sends one command on an [unwrapped] connection and waits for its reply. When ctx is
// cancelled, exchange closes the connection. It avoids DoContext if possible, because DoContext
// starts a goroutine for each command. Redigo does not modify the arguments.
func exchange(ctx context.Context, conn redis.Conn, timeout time.Duration, args []any) (any, error) {
	name := args[0].(string)
	if driver.Size(args) > inlineBytes {
		ctx, cancel := driver.WithTimeout(ctx, timeout)
		defer cancel()
		return redis.DoContext(conn, ctx, name, args[1:]...)
	}
	defer interrupt(ctx, conn)()
	return redis.DoWithTimeout(conn, timeout, name, args[1:]...)
}

// interrupt closes conn when ctx is done, if conn supports contexts. Call the returned function
// before the connection is released.
func interrupt(ctx context.Context, conn redis.Conn) (stop func()) {
	if ctx.Done() == nil {
		return func() {}
	}
	closed := make(chan struct{})
	prevent := context.AfterFunc(ctx, func() {
		redis.ReceiveContext(conn, ended)
		close(closed)
	})
	return func() {
		if !prevent() {
			<-closed // wait until the connection is closed, so that no other call uses it
		}
	}
}

// ended is a context whose deadline has passed. If this context is passed to ReceiveContext, redigo
// closes the connection.
var ended, _ = context.WithDeadline(context.Background(), time.Time{})
