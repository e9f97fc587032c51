package integration

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	rueidisclient "github.com/redis/rueidis"
	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// newRueidis returns a client that works until the test ends. A dial function in option must build on dialDuring.
func newRueidis(t testing.TB, option rueidisclient.ClientOption) rueidisclient.Client {
	t.Helper()
	if option.DialCtxFn == nil {
		option.DialCtxFn = dialDuring(t)
	}
	c, err := rueidisclient.NewClient(option)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// newValkey is like newRueidis, but for valkey-go.
func newValkey(t testing.TB, option valkey.ClientOption) valkey.Client {
	t.Helper()
	if option.DialCtxFn == nil {
		option.DialCtxFn = dialDuring(t)
	}
	c, err := valkey.NewClient(option)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// dialDuring returns a dial function without TLS. When the test ends, the function closes its connections and
// rejects new dials.
//
// Closing the client is not enough. If a dial has failed, rueidis and valkey-go connect again even after Close. The
// pending releases for a killed server would then reach the next test that uses this server.
func dialDuring(t testing.TB) func(context.Context, string, *net.Dialer, *tls.Config) (net.Conn, error) {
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

// A testConn is a connection of dialDuring.
type testConn struct {
	net.Conn
	forget func() bool // cancels the closing at the end of the test
}

func (c *testConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// Tests reuse servers, so a client must not work after its test, even if the server was down when the test ended.
func TestRueidisClientsEndWithTheirTest(t *testing.T) {
	onNodesOf(t, oldestAndNewest[1:], []int{1}, func(t *testing.T, nodes []*servers.Server) {
		pools := make(map[string]pool.Pool)
		wantNoAnswer := func(t *testing.T) {
			t.Helper()
			for name, p := range pools {
				for range 50 { // many more than a client has connections
					if _, err := p.Ask(t.Context(), pool.Request{Op: pool.Check, Name: "lock", Value: "value", Timeout: testTimeout}); err == nil {
						t.Errorf("%s: the server has answered", name)
						break
					}
				}
			}
		}
		t.Run("ends with a killed server", func(t *testing.T) {
			for _, name := range []string{"rueidis", "valkey-go"} {
				pools[name] = drivers[name](t, nodes[0].Addr())
			}
			must(t, nodes[0].Kill())
			wantNoAnswer(t)
		})
		must(t, nodes[0].Start())
		wantNoAnswer(t)
	})
}
