// Package redigo connects redlatch to Redis through github.com/gomodule/redigo.
package redigo

import (
	"context"
	"errors"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/internal/protocol"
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
// Each command uses a connection of its own, which the pool requests with the context of the caller.
// The command passes through the connection's Do method, as with redsync, so the connection's own
// timeouts apply. A wrapper that needs the caller's context must take it from p.GetContext. Wrappers
// may edit the arguments in place.
//
// Each call returns by its deadline, because a separate goroutine sends the command. If the caller
// gives up, the connection returns to p when the reply has arrived. Without a reply, the pool closes
// the connection after a few seconds. Set a read timeout for connections that lack ReceiveContext,
// because the pool cannot close them while Do is running.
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
	return c.node(driver.Batching(c, c.State))
}

// node returns a node that sends its commands through front, which is c or passes them to c.
func (c *commander) node(front protocol.Commander) *driver.Node {
	n := driver.NewNode(c.pool, c.shared, c.State, front)
	n.Known = c.own != nil
	n.Client.HasQueue = c.Pooled
	n.Client.Waits = driver.Waits(c.own)
	n.Client.Checkouts = func() uint32 { return uint32(c.own.Stats().WaitCount) } // redigo counts only after a wait
	n.Client.PoolUse = func() (time.Duration, bool) { return c.Usage.Busy(), true }
	c.Usage.SetSize(c.Connections())
	n.Recovery.PoolSize = c.Connections()
	n.Client.KeepsOne = c.own != nil && (c.own.MaxIdle == 1 || c.own.MaxActive == 1)
	return n
}

type commander struct {
	driver.Sender
	pool   Pool
	own    *redis.Pool // the only *redis.Pool that the pool field is or contains, or nil
	shared any         // see [protocol.Sharer]
}

var (
	_ driver.Batcher   = (*commander)(nil)
	_ protocol.Limited = (*commander)(nil)
)

func newCommander(p Pool) *commander {
	own := driver.Unwrap[redis.Pool](p)
	c := &commander{pool: p, own: driver.Only[redis.Pool](own), shared: driver.SharedClient(p, own)}
	c.State, c.Send = driver.StateOf(c.shared), c.send
	c.Pooled = c.own == nil || c.own.MaxActive > 0
	return c
}

// Connections implements [protocol.Limited].
func (c *commander) Connections() int {
	if c.own == nil {
		return 0
	}
	return max(c.own.MaxActive, 0)
}

// Idle implements [protocol.Commander].
func (c *commander) Idle() int {
	if c.own == nil {
		return driver.AssumedIdle
	}
	return c.own.IdleCount()
}

// HidesResends implements [driver.Batcher]. Redigo sends each command once.
func (c *commander) HidesResends() bool { return false }

// spoil breaks a connection, because a redis.Pool would reuse a healthy one. It reads with an expired
// deadline. If a wrapper prevents that, spoil asks the server to close the connection.
func spoil(conn redis.Conn) {
	driver.Try(func() { redis.ReceiveWithTimeout(conn, -1) })
	if driver.Or(conn.Err, nil) == nil {
		conn.Do("QUIT")
		conn.Do("PING") // fails, so redigo notices that the connection is closed
	}
}

// explain converts an error of redigo into an error of package pool.
func explain(err error) error {
	var refusal redis.Error
	switch {
	case errors.As(err, &refusal):
		return driver.Refusal(string(refusal), err)
	case driver.Broken(err):
		return driver.Closed(err)
	}
	return err
}

// notSent converts an error of GetContext into the error of a command that was not sent.
func notSent(err error) error {
	var refusal redis.Error
	if errors.As(err, &refusal) { // for example because of a wrong password
		err = &pool.ServerError{Message: string(refusal), Err: err}
	}
	return protocol.NotSent(driver.ClientClosed(err))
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
