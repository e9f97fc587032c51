package driver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/driver/aside"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A PubSubConn is a connection that is used only for a subscription to one channel. The
// subscription has been requested, but the server may not have confirmed it yet.
type PubSubConn interface {
	// Receive returns the next event on the connection. It waits no longer than the timeout. Events of kinds other than
	// "subscribe" and "message" just show that the server is still responding. Only one goroutine calls Receive. After
	// Close, Receive returns an error.
	Receive(timeout time.Duration) (kind, payload string, err error)

	// Ping sends a PING. It is allowed to block until the reply arrives. One goroutine calls Ping while another
	// goroutine calls Receive.
	Ping() error

	// Close closes the connection. It is called once, possibly while Receive and Ping are running.
	Close()
}

const (
	pingInterval = 15 * time.Second

	// unresponsiveAfter is how long pings can go unanswered before the connection is considered dead.
	unresponsiveAfter = 2*pingInterval + pingInterval/2
)

var errUnresponsive = fmt.Errorf("%w: the server has not replied for %v", pool.ErrClosed, unresponsiveAfter)

// Subscribe implements [protocol.Subscriber] on the connection that the "open" function returns. That function might ignore
// ctx, so Subscribe runs it with [aside.Run]. The "explain" function converts connection errors into the
// errors that package pool defines.
func Subscribe(ctx context.Context, open func() (PubSubConn, error), explain func(error) error, subscribed func(), message func(string)) error {
	if err := ctx.Err(); err != nil {
		return protocol.NotSent(err)
	}
	conn, err := aside.Run(ctx, func() (_ PubSubConn, err error) {
		defer RecoverUnimplemented(&err)
		return open()
	}, func(conn PubSubConn) {
		if conn != nil {
			Try(conn.Close)
		}
	})
	switch {
	case err != nil && ctx.Err() != nil:
		return protocol.NotSent(ctx.Err())
	case err != nil:
		return protocol.NotSent(err)
	}
	alive, cancel := context.WithCancel(ctx)
	var goroutines sync.WaitGroup
	defer goroutines.Wait()
	defer cancel()
	goroutines.Go(func() {
		<-alive.Done()
		Try(conn.Close)
	})
	goroutines.Go(func() { ping(alive, conn) })
	for up := false; ; {
		kind, payload, err := receive(conn)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case timedOut(err):
			return errUnresponsive
		case err != nil:
			return explain(err)
		case kind == "subscribe" && !up:
			up = true
			subscribed()
		case kind == "message" && up:
			message(payload)
		}
	}
}

// receive returns the next event of a connection, which a wrapper may have implemented only in part.
func receive(conn PubSubConn) (kind, payload string, err error) {
	defer RecoverUnimplemented(&err)
	return conn.Receive(unresponsiveAfter)
}

// ping sends a PING at regular intervals. It ignores errors, because Receive reports them as well.
func ping(ctx context.Context, conn PubSubConn) {
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			Try(func() { conn.Ping() })
		}
	}
}

func timedOut(err error) bool {
	var network net.Error
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &network) && network.Timeout()
}
