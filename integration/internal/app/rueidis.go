package app

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"time"

	rueidisclient "github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/internal/suite"
)

// NewRueidis returns a client that works until the test ends. A dial function in option must build on DialDuring.
func NewRueidis(t testing.TB, option rueidisclient.ClientOption) rueidisclient.Client {
	t.Helper()
	if option.DialCtxFn == nil {
		option.DialCtxFn = DialDuring(t)
	}
	return connect(t, rueidisclient.NewClient, option)
}

// NewValkey is like NewRueidis, but for valkey-go.
func NewValkey(t testing.TB, option valkey.ClientOption) valkey.Client {
	t.Helper()
	if option.DialCtxFn == nil {
		option.DialCtxFn = DialDuring(t)
	}
	return connect(t, valkey.NewClient, option)
}

// connect returns a client that works until the test ends. On a busy machine, the first handshake can outlast the client's
// timeout, so connect repeats it. A longer timeout would change what the tests observe.
func connect[C interface{ Close() }, O any](t testing.TB, newClient func(O) (C, error), option O) C {
	t.Helper()
	end := time.Now().Add(suite.Timeout)
	c, err := newClient(option)
	for timedOut(err) && time.Now().Before(end) {
		c, err = newClient(option)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func timedOut(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

// DialDuring returns a dial function without TLS. When the test ends, the function closes its connections and
// rejects new dials.
//
// Closing the client is not enough. If a dial has failed, rueidis and valkey-go connect again even after Close. The
// pending releases for a killed server would then reach the next test that uses this server.
func DialDuring(t testing.TB) func(context.Context, string, *net.Dialer, *tls.Config) (net.Conn, error) {
	running, end := context.WithCancel(context.Background()) // t.Context ends before the Lockers are closed
	t.Cleanup(end)
	return func(ctx context.Context, addr string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
		if running.Err() != nil {
			return nil, net.ErrClosed
		}
		conn, err := dialer.DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		return &testConn{conn, context.AfterFunc(running, func() { conn.Close() })}, nil
	}
}

// A testConn is a connection of DialDuring.
type testConn struct {
	net.Conn
	forget func() bool // cancels the closing at the end of the test
}

func (c *testConn) Close() error {
	c.forget()
	return c.Conn.Close()
}
