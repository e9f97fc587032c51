// Package rueidistest contains tests that the drivers for rueidis and valkey-go share. They
// complement the conformance tests of package protocoltest.
package rueidistest

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// Options are the client options that the tests set. In all tests, the client has a single
// connection.
type Options struct {
	Dial     func(addr string) (net.Conn, error) // nil means the dial function of the client library
	Lifetime time.Duration                       // the lifetime of a connection; 0 means no limit
	Ring     int                                 // a connection has room for 2^Ring commands; 0 means the default
}

// A Client is a client under test.
type Client struct {
	Node pool.Pool
	Ping func(ctx context.Context) // sends a PING without using the node
}

// New creates a client for the server at addr, and closes the client when the test ends.
type New func(t testing.TB, addr string, o Options) Client

const testTimeout = 30 * time.Second // long enough for a slow machine

// Run tests the behaviour that is specific to these client libraries.
func Run(t *testing.T, newClient New) {
	for name, test := range map[string]func(*testing.T, New){
		"sent twice":              sentTwice,
		"dialling hangs":          dialHangs,
		"full connection":         connectionFull,
		"timeout of another call": timeoutOfAnotherCall,
		"connection refused":      connectionRefused,
		"detour":                  detourIsClosed,
	} {
		t.Run(name, func(t *testing.T) { test(t, newClient) })
	}
}

// A conn is a connection that can lose one reply. If the "lose" flag is set, the next read waits until the lifetime of
// the connection has passed, and then reports that the connection is closed.
type conn struct {
	net.Conn
	lose *atomic.Bool
}

const lifetime = 50 * time.Millisecond

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err == nil && c.lose.CompareAndSwap(true, false) {
		<-time.After(2 * lifetime)
		return 0, io.EOF
	}
	return n, err
}

// If a connection breaks at the end of its lifetime, the client resends the pending command, even if the server has
// executed it. The acquire still succeeds.
func sentTwice(t *testing.T, newClient New) {
	var lose atomic.Bool
	server := protocoltest.NewServer(t)
	client := newClient(t, server.Addr(), Options{
		Lifetime: lifetime,
		Dial: func(addr string) (net.Conn, error) {
			c, err := net.Dial("tcp", addr)
			return &conn{c, &lose}, err
		},
	})
	until(t, func() (bool, error) { // the lost reply can be that of a handshake
		client.Ping(context.Background()) // connects
		before := server.Count("SET")
		lose.Store(true)
		a, err := client.Node.Ask(t.Context(), protocol.Request{Op: protocol.Acquire, Name: time.Now().String(), Value: "v", Expiry: time.Hour})
		if err == nil && a.State != protocol.Yes {
			t.Fatalf("got %v, want the lock", a.State)
		}
		return err == nil && server.Count("SET") > before+1, err
	})
}

var check = protocol.Request{Op: protocol.Check, Name: "n", Value: "v"}

func ask(node pool.Pool, timeout time.Duration) error {
	req := check
	req.Timeout = timeout
	_, err := node.Ask(context.Background(), req)
	return err
}

// A call respects its timeout even if it has to wait for a connection that another call is dialling. So do all later
// calls.
func dialHangs(t *testing.T, newClient New) {
	proxy := protocoltest.NewProxy(t, protocoltest.NewServer(t).Addr())
	var hang atomic.Bool
	var once sync.Once
	hanging, release := make(chan struct{}), make(chan struct{})
	client := newClient(t, proxy.Addr(), Options{Dial: func(addr string) (net.Conn, error) {
		if hang.Load() {
			once.Do(func() { close(hanging) })
			<-release
		}
		return net.Dial("tcp", addr)
	}})
	hang.Store(true)
	proxy.Cut()
	other := make(chan struct{})
	go func() {
		defer close(other)
		for {
			select {
			case <-hanging:
				return
			default: // the client has not noticed the closed connection yet
				client.Ping(context.Background())
			}
		}
	}()
	<-hanging
	for range 100 {
		if err := ask(client.Node, time.Millisecond); !errors.Is(err, pool.ErrNoAnswer) && !errors.Is(err, pool.ErrNotSent) {
			t.Fatalf("got %v, want an error that matches ErrNoAnswer or ErrNotSent", err)
		}
	}
	hang.Store(false)
	close(release)
	<-other
	until(t, func() (bool, error) {
		err := ask(client.Node, testTimeout)
		return err == nil, err
	})
}

// until retries the given function until it returns true.
func until(t *testing.T, try func() (bool, error)) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); ; {
		ok, err := try()
		if ok {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the call still fails: %v", err)
		}
	}
}

// A call respects its timeout even if the connection's command queue is full.
func connectionFull(t *testing.T, newClient New) {
	proxy := protocoltest.NewProxy(t, protocoltest.NewServer(t).Addr())
	client := newClient(t, proxy.Addr(), Options{Ring: 1})
	proxy.Stop()
	defer proxy.Resume() // closing the client blocks while the command queue is full
	start := time.Now()
	for range 10 {
		if err := ask(client.Node, time.Millisecond); !errors.Is(err, pool.ErrNoAnswer) {
			t.Fatalf("got %v, want an error that matches ErrNoAnswer", err)
		}
	}
	if took := time.Since(start); took > 5*time.Second {
		t.Errorf("10 calls of a millisecond each took %v", took)
	}
}

// If a command times out, the client closes its connection. Another call that uses the same
// connection still receives an answer, on a new connection.
func timeoutOfAnotherCall(t *testing.T, newClient New) {
	server := protocoltest.NewServer(t)
	for range 8 {
		proxy := protocoltest.NewProxy(t, server.Addr())
		client := newClient(t, proxy.Addr(), Options{})
		proxy.Stop()
		begun := make(chan struct{})
		go func() {
			defer proxy.Resume()
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
			defer cancel()
			close(begun)
			client.Ping(ctx)
		}()
		<-begun
		if err := ask(client.Node, testTimeout); err != nil {
			t.Errorf("got %v, want an answer", err)
		}
	}
}

func connectionRefused(t *testing.T, newClient New) {
	proxy := protocoltest.NewProxy(t, protocoltest.NewServer(t).Addr())
	client := newClient(t, proxy.Addr(), Options{})
	proxy.Refuse()
	until(t, func() (bool, error) { // the first calls may fail on the broken connection
		err := ask(client.Node, testTimeout)
		var dial *net.OpError
		return errors.Is(err, pool.ErrNotSent) && errors.As(err, &dial), err
	})
}

// A watchedConn records that it was closed.
type watchedConn struct {
	net.Conn
	closed *atomic.Bool
}

func (c watchedConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// A detour opens a second connection, and later closes that connection instead of the shared one.
func detourIsClosed(t *testing.T, newClient New) {
	var dials atomic.Int32
	var closed [2]atomic.Bool
	client := newClient(t, protocoltest.NewServer(t).Addr(), Options{Dial: func(addr string) (net.Conn, error) {
		c, err := net.Dial("tcp", addr)
		return watchedConn{c, &closed[min(dials.Add(1), 2)-1]}, err
	}})
	req := check
	req.Detour = true
	if _, err := client.Node.Ask(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(testTimeout); !closed[1].Load() && time.Now().Before(deadline); {
		<-time.After(time.Millisecond)
	}
	if shared, detour := closed[0].Load(), closed[1].Load(); shared || !detour {
		t.Errorf("shared connection closed: %v, connection of the detour closed: %v, want false, true", shared, detour)
	}
}
