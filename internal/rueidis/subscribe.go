package rueidis

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/keepopen"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Dedicate reserves a connection of the client for subscriptions. The client calls the given function for each message
// and for each change of a subscription. These calls are made in order, by the goroutine that reads the connection.
type Dedicate func(event func(kind, payload string)) Dedicated

// Dedicated is a connection that [Dedicate] has returned.
type Dedicated struct {
	Subscribe func(channel string) error // returns when the server has replied or the connection has ended
	Ping      func() error               // sends a PING and waits for the reply
	Role      func() (any, error)        // sends ROLE, and returns the reply like Client.Do
	Broken    <-chan error               // receives the reason why the connection has ended; no events follow
	Close     func()                     // closes the connection
}

// Subscribe implements [protocol.Subscriber]. The connection counts towards the client's
// BlockingPoolSize.
func (c *commander) Subscribe(ctx context.Context, channel string, subscribed func(), message func(payload string)) error {
	if c.client.Nodes != nil {
		return driver.Masters(c.masters).Subscribe(ctx, channel, subscribed, message)
	}
	if c.client.Dedicate == nil {
		return protocol.ErrNoNotifications
	}
	if !c.clusterNode {
		keepopen.While(ctx, c.isOpen)
	}
	open := func() (driver.PubSubConn, error) { return c.open(channel), nil }
	explained := func(err error) error { return c.explain(false, err) }
	return driver.Subscribe(ctx, open, explained, subscribed, message)
}

// isOpen reports false if the program is known to have closed the client. Close leaves dedicated connections open, so
// the subscription of a client that hides its state lasts for the whole idle timeout.
func (c *commander) isOpen() bool { return !driver.Stopped(c.client.Own) }

func (c *commander) open(channel string) *pubSubConn {
	conn := &pubSubConn{events: make(chan event), failed: make(chan error, 1), closed: make(chan struct{}), done: make(chan struct{})}
	conn.conn = c.client.Dedicate(func(kind, payload string) { conn.deliver(event{kind: kind, payload: payload}) })
	go func() {
		defer close(conn.done)
		if err := c.subscribe(conn.conn, channel); err != nil {
			conn.failed <- err
		}
	}()
	return conn
}

var errReplica = fmt.Errorf("%w: the server is a replica", protocol.ErrNoNotifications)

// subscribe requests the subscription. A cluster client does not reveal which of its servers are masters, so subscribe
// asks the server. A server that refuses to tell counts as a master.
func (c *commander) subscribe(conn Dedicated, channel string) (err error) {
	defer driver.RecoverUnimplemented(&err)
	if c.clusterNode {
		reply, _ := conn.Role()
		if role, _ := reply.([]any); len(role) > 0 && role[0] == "slave" {
			return errReplica
		}
	}
	return conn.Subscribe(channel)
}

// masters implements [driver.Masters].
func (c *commander) masters(ctx context.Context) (all []protocol.Subscriber, _ error) {
	keepopen.While(ctx, c.isOpen) // the clients of the single servers do not know when the cluster client is closed
	for _, node := range c.client.Nodes() {
		master := newCommander(node)
		master.clusterNode = true
		all = append(all, master)
	}
	return all, nil
}

// A pubSubConn implements [driver.PubSubConn] for a client that calls a function for each event.
type pubSubConn struct {
	conn   Dedicated
	events chan event    // unbuffered, so that the client does not read ahead of Receive
	failed chan error    // receives an error if the subscription has failed; buffered
	closed chan struct{} // closed by the method Close
	done   chan struct{} // closed when the call of Dedicated.Subscribe has returned
}

type event struct{ kind, payload string }

func (c *pubSubConn) deliver(e event) {
	select {
	case c.events <- e:
	case <-c.closed:
	}
}

// Receive implements [driver.PubSubConn].
func (c *pubSubConn) Receive(timeout time.Duration) (kind, payload string, err error) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case e := <-c.events:
		return e.kind, e.payload, nil
	case err = <-c.failed:
	case err = <-c.conn.Broken:
		if err == nil {
			err = io.EOF
		}
	case <-c.closed:
		err = os.ErrClosed
	case <-timer.C:
		err = os.ErrDeadlineExceeded
	}
	return "", "", err
}

// Ping implements [driver.PubSubConn].
func (c *pubSubConn) Ping() error {
	err := c.conn.Ping()
	if err == nil {
		c.deliver(event{kind: "pong"})
	}
	return err
}

// Close implements [driver.PubSubConn].
func (c *pubSubConn) Close() {
	close(c.closed)
	c.conn.Close()
	<-c.done
}
