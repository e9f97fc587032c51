// Package redigo connects redlatch to Redis through github.com/gomodule/redigo.
package redigo

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/pool"
)

// A Pool is a [*redis.Pool], or another type with these methods.
type Pool interface {
	Get() redis.Conn
	GetContext(ctx context.Context) (redis.Conn, error)
}

// NewPool returns a pool for redlatch.New that uses the connections of p. If p is nil, NewPool
// returns nil. A Locker with a nil pool returns an error when it is used. Closing a Locker does not
// close p.
//
// Each command uses a connection of its own, which the pool requests with the context values of the
// caller. If a call is cancelled before its command is sent, the command is never sent.
//
// If the connections are wrapped, each command passes through their Do method, as with redsync, and
// never through DoContext or DoWithTimeout. A wrapper that needs the caller's context must take it
// from p.GetContext. Wrappers may edit the arguments in place. Set a read timeout for connections
// that lack ReceiveContext, because the pool cannot close them while Do is running.
//
// Each call returns by its deadline, regardless of the timeouts of the connection. If the server
// has not replied by then, the connection is closed. Redigo cannot interrupt p.Dial, p.TestOnBorrow
// or a TLS handshake. A call therefore gets its connection in a separate goroutine, unless an idle
// connection is available immediately. If 16 of these goroutines are past their deadline, further
// calls wait until one of the goroutines ends.
//
// If p is a *redis.Pool, or a wrapper with exactly one *redis.Pool in its fields, the server notifies
// waiting Lockers when a lock becomes free. The notifications use one additional connection from the
// dial function of that *redis.Pool. This connection does not count towards MaxActive. With other
// types of p, waiting Lockers poll the server.
func NewPool(p Pool) pool.Pool {
	if nilable.IsNil(p) {
		return nil
	}
	c := newCommander(p)
	return c.node(c)
}

// NewBatchingPool is like [NewPool], but sends the commands of concurrent calls together on one
// connection. Batches raise the throughput of a process that uses many locks at a time, and need
// fewer connections.
//
// NewBatchingPool is safe if p and its connections are redigo's own, or wrappers that only observe
// commands. A batch uses Send and Receive instead of Do, and requests its connection with the
// context values of only one of its calls. A wrapper that rewrites or routes commands must therefore
// do the same in Send, and must not depend on the context. Otherwise, two clients can hold the same
// lock.
func NewBatchingPool(p Pool) pool.Pool {
	if nilable.IsNil(p) {
		return nil
	}
	c := newCommander(p)
	return c.node(driver.Batching(c))
}

// node returns a node that sends its commands through front, which is c or passes them to c.
func (c *commander) node(front pool.Commander) *driver.Node {
	n := driver.NewSharingNode(c.pool, driver.SharedClient(c.pool, c.own), front)
	n.Recovery.Use(c.own...)
	return n
}

type commander struct {
	pool      Pool
	redisPool *redis.Pool // the pool field as a *redis.Pool, or nil
	own       []any       // each *redis.Pool that the pool field is or contains
	*state

	connections int // MaxActive, or 0 if it is unknown
}

// A state is shared by all commanders with the same connections.
type state struct {
	taking atomic.Int32 // the number of calls that are about to take an idle connection
	put    atomic.Int64 // when a connection was last returned, in Unix nanoseconds
	aside  aside.Group
}

var states shared.Map[state]

var (
	_ driver.Batcher = (*commander)(nil)
	_ pool.Limited   = (*commander)(nil)
)

func newCommander(p Pool) *commander {
	c := &commander{pool: p, own: driver.Unwrap[redis.Pool](p)}
	c.state = states.Of(driver.SharedClient(p, c.own))
	c.redisPool, _ = p.(*redis.Pool)
	if own := driver.Only[redis.Pool](c.own); own != nil {
		c.connections = max(own.MaxActive, 0)
	}
	return c
}

// Connections implements [pool.Limited].
func (c *commander) Connections() int { return c.connections }

// Idle implements [pool.Commander].
func (c *commander) Idle() int {
	if c.redisPool == nil {
		return assumedIdle
	}
	return c.redisPool.IdleCount()
}

// assumedIdle is the assumed number of idle connections if a pool does not report this number.
const assumedIdle = 16

// get returns a connection. It gives up when ctx is done or timeout has passed.
//
// Call cancel after the last use of the connection, even if get fails. A wrapper might keep the
// context of GetContext for the commands on the connection.
func (c *commander) get(ctx context.Context, timeout time.Duration) (conn redis.Conn, cancel func(), err error) {
	if err := ctx.Err(); err != nil {
		return nil, func() {}, err
	}
	c.taking.Add(1)
	defer c.taking.Add(-1)
	if c.idleAtHand() {
		// If another user of the redis.Pool takes the idle connection first, the pool dials. In
		// that case, the timeout argument does not apply, and the call blocks until the dial
		// function returns.
		conn, err = c.pool.GetContext(ctx)
		return conn, func() {}, err
	}
	bounded, cancel := driver.WithTimeout(ctx, timeout)
	conn, err = c.getAside(ctx, bounded, timeout)
	return conn, cancel, err
}

// idleAtHand reports whether the pool can return an idle connection immediately.
func (c *commander) idleAtHand() bool {
	p := c.redisPool
	if p == nil || p.TestOnBorrow != nil || p.TestOnBorrowContext != nil || p.MaxConnLifetime > 0 || p.Wait && p.MaxActive > 0 {
		return false
	}
	if p.IdleCount() < int(c.taking.Load()) {
		return false
	}
	// The pool hands out the connection that was returned last, unless this connection has been
	// idle for longer than IdleTimeout. To be safe, idleAtHand uses half of IdleTimeout as the
	// limit.
	return p.IdleTimeout == 0 || time.Since(time.Unix(0, c.put.Load())) < p.IdleTimeout/2
}

// getAside gets a connection in a separate goroutine. The parameter "bounded" is ctx with the
// timeout applied.
func (c *commander) getAside(ctx, bounded context.Context, timeout time.Duration) (redis.Conn, error) {
	conn, err := aside.Run(bounded, &c.aside, nil, func() (redis.Conn, error) {
		return c.pool.GetContext(bounded)
	}, closeConn)
	if err != nil && driver.Ended(bounded) { // the dial function can time out a moment before the context is done
		return nil, driver.EndError(ctx, timeout) // the deadline has caused err
	}
	return conn, err
}

func closeConn(conn redis.Conn) {
	if !nilable.IsNil(conn) { // a wrapper can return nil with an error
		conn.Close()
	}
}

// release returns the connection to the pool, or closes it if it has failed. If a failed connection
// were reused, a delayed reply could be mistaken for the reply to the next command.
func (c *commander) release(conn redis.Conn) {
	if c.redisPool != nil && c.redisPool.IdleTimeout > 0 {
		c.put.Store(time.Now().UnixNano())
	}
	conn.Close()
}

// finish releases a connection whose command has ended with err. It closes a connection to a replica.
func (c *commander) finish(conn redis.Conn, err error) {
	if err != nil && readOnly(err) {
		spoil(conn)
	}
	c.release(conn)
}

// readOnly reports whether err is or wraps the error reply READONLY.
func readOnly(err error) bool {
	var refusal redis.Error
	return errors.As(err, &refusal) && driver.ReadOnly(refusal)
}

// spoil breaks a connection, because a redis.Pool would reuse a healthy one. It reads with an expired
// deadline. If a wrapper prevents that, spoil asks the server to close the connection.
func spoil(conn redis.Conn) {
	if redis.ReceiveWithTimeout(conn, -1); conn.Err() == nil {
		conn.Do("QUIT")
		conn.Do("PING") // fails, so redigo notices that the connection is closed
	}
}

// explain converts an error of redigo into an error of package pool.
func explain(ctx context.Context, timeout time.Duration, err error) error {
	var refusal redis.Error
	var network net.Error
	switch {
	case errors.As(err, &refusal):
		err = driver.Refusal(string(refusal), err)
		if driver.ReadOnly(err) {
			err = driver.Replaced(err)
		}
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded),
		errors.As(err, &network) && network.Timeout():
		return driver.EndError(ctx, timeout)
	case driver.Broken(err):
		return driver.Closed(err)
	}
	return err
}

// notSent converts an error from [commander.get] into the error of a command that was not sent.
func notSent(err error) error {
	var refusal redis.Error
	if errors.As(err, &refusal) { // for example because of a wrong password
		err = &pool.ServerError{Message: string(refusal), Err: err}
	}
	return pool.NotSent(driver.ClientClosed(err))
}

// plain converts the byte slices in a reply into strings.
func plain(reply any) any {
	switch reply := reply.(type) {
	case []byte:
		return string(reply)
	case []any:
		for i := range reply {
			reply[i] = plain(reply[i])
		}
	}
	return reply
}
