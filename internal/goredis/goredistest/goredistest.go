// Package goredistest contains tests that the drivers for go-redis 8 and 9 share.
package goredistest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A Kind is a function that creates a go-redis client for the server at addr, and returns a node that uses the client.
// The client is closed when the test ends.
type Kind = func(t testing.TB, addr string) pool.Pool

// RunKinds runs the conformance tests of package protocoltest for each kind of client in the map.
func RunKinds(t *testing.T, kinds map[string]Kind) {
	for name, open := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), open)
		})
	}
}

// RunNoNotifications tests that clients of the given kinds report that they do not support notifications.
func RunNoNotifications(t *testing.T, kinds map[string]Kind) {
	for name, open := range kinds {
		node := open(t, protocoltest.NewServer(t).Addr())
		err := node.(protocol.Listener).Listen(t.Context(), "inbox", func() { t.Errorf("%s: up", name) }, func(string) {})
		if !errors.Is(err, protocol.ErrNoNotifications) {
			t.Errorf("%s: got %v, want ErrNoNotifications", name, err)
		}
	}
}

// RunGivenUp tests that go-redis does not repeat a command after the caller has given up. In the test, the caller's
// context is cancelled, and then the reply is lost. The "open" function must create a client that has retries enabled
// and connects with the given dial function.
func RunGivenUp(t *testing.T, open func(t testing.TB, dial func() (net.Conn, error)) pool.Pool) {
	s := protocoltest.NewServer(t)
	ctx, cancel := context.WithCancel(context.Background())
	dialer := &lossyDialer{addr: s.Addr(), release: make(chan struct{})}
	dialer.sent = func() {
		for s.Count("SET") == 0 {
			runtime.Gosched()
		}
		cancel()
	}
	node := open(t, dialer.dial)
	check := protocol.Request{Op: protocol.Check, Name: "n", Value: "v", Timeout: testTimeout}
	if _, err := node.Ask(context.Background(), check); err != nil {
		t.Fatal(err)
	}
	_, err := node.Ask(ctx, protocol.Request{Op: protocol.Acquire, Name: "given up", Value: "v", Expiry: time.Minute, Timeout: testTimeout})
	if !errors.Is(err, context.Canceled) || errors.Is(err, pool.ErrNotSent) {
		t.Errorf("got %v, want an error that matches context.Canceled, and not ErrNotSent", err)
	}
	close(dialer.release)
	late := node.(traits.Pool).Traits().Late
	drivertest.Await(t, "the end of the command", func() bool { return !late.MayAcquire("v") })
	if got := s.Count("SET"); got != 1 {
		t.Errorf("the command was sent %d times, want once", got)
	}
}

const testTimeout = 30 * time.Second

// A lossyDialer dials connections, one of which loses its replies. The first time that a command with the key "given
// up" is written, the dialer calls its "sent" callback. Reads on that connection then block until the "release" channel
// is closed, and fail afterwards.
type lossyDialer struct {
	addr    string
	sent    func()
	release chan struct{}
	first   sync.Once
}

func (d *lossyDialer) dial() (net.Conn, error) {
	c, err := net.Dial("tcp", d.addr)
	return &lossyConn{Conn: c, dialer: d}, err
}

type lossyConn struct {
	net.Conn
	dialer *lossyDialer
	lost   atomic.Bool
}

func (c *lossyConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if bytes.Contains(p, []byte("given up")) {
		c.dialer.first.Do(func() {
			c.lost.Store(true)
			c.dialer.sent()
		})
	}
	return n, err
}

func (c *lossyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.lost.Load() {
		<-c.dialer.release
		return 0, io.EOF
	}
	return n, err
}
