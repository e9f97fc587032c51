package redigo

import (
	"context"
	"errors"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/keepopen"
	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Subscriber = (*commander)(nil)

// Subscribe implements [protocol.Subscriber]. It opens a separate connection with the dial function of
// the pool. This connection does not count towards the pool's limits.
//
// Subscribe returns ErrNoNotifications if the connection does not support timeouts. It also returns
// this error if the pool contains no single *redis.Pool, because the dial function is then unknown.
func (c *commander) Subscribe(ctx context.Context, channel string, subscribed func(), message func(payload string)) error {
	p := c.own
	if p == nil || p.DialContext == nil && p.Dial == nil {
		return protocol.ErrNoNotifications
	}
	// Closing p does not close this connection. A closed pool has no connections, and an open pool without connections
	// dials for the next command anyway.
	keepopen.While(ctx, func() bool { return p.ActiveCount() > 0 })
	open := func() (driver.PubSubConn, error) { return subscribe(ctx, p, channel) }
	err := driver.Subscribe(ctx, open, explain, subscribed, message)
	if lacksTimeouts(err) {
		return errors.Join(protocol.ErrNoNotifications, err)
	}
	return err
}

// subscribe opens a connection and requests a subscription to the channel.
func subscribe(ctx context.Context, p *redis.Pool, channel string) (driver.PubSubConn, error) {
	conn, err := dial(ctx, p)
	if err == nil && nilable.IsNil(conn) {
		err = errors.New("redigo: the pool's dial function returned neither a connection nor an error")
	}
	if err != nil {
		return nil, err
	}
	c := pubSubConn{conn}
	if err := c.send("SUBSCRIBE", channel); err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

func dial(ctx context.Context, p *redis.Pool) (redis.Conn, error) {
	if p.DialContext != nil {
		return p.DialContext(ctx)
	}
	return p.Dial()
}

// A pubSubConn is a connection on which one goroutine receives and another goroutine sends.
type pubSubConn struct{ conn redis.Conn }

func (c pubSubConn) send(command string, args ...any) (err error) {
	defer driver.RecoverUnimplemented(&err) // so that the caller closes the connection
	if err := c.conn.Send(command, args...); err != nil {
		return err
	}
	return c.conn.Flush()
}

// Receive implements [driver.PubSubConn]. The kind is empty if the reply does not belong to a
// subscription. Some servers reply to a PING with a single word, even on a connection with
// subscriptions.
func (c pubSubConn) Receive(timeout time.Duration) (kind, payload string, err error) {
	reply, err := redis.ReceiveWithTimeout(c.conn, timeout)
	words, _ := plain(reply).([]any)
	if len(words) < 3 {
		return "", "", err
	}
	kind, _ = words[0].(string)
	payload, _ = words[2].(string)
	return kind, payload, err
}

// Ping implements [driver.PubSubConn].
func (c pubSubConn) Ping() error { return c.send("PING") }

// Close implements [driver.PubSubConn].
func (c pubSubConn) Close() { c.conn.Close() }
