package valkeygo_test

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/rueidis/rueidistest"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
)

// A traced client has dedicated connections that close the whole client.
type traced struct{ valkey.Client }

func (c traced) Dedicate() (valkey.DedicatedClient, func()) {
	conn, release := c.Client.Dedicate()
	return tracedConn{conn, c}, release
}

func (c traced) Nodes() map[string]valkey.Client {
	nodes := c.Client.Nodes()
	for address, node := range nodes {
		nodes[address] = traced{node}
	}
	return nodes
}

type tracedConn struct {
	valkey.DedicatedClient
	whole traced
}

func (c tracedConn) Close() { c.whole.Close() }

// A hiding client keeps a traced client in a closure. It never uses the embedded client.
type hiding struct {
	valkey.Client
	inner func() traced
}

func hide(c valkey.Client) hiding { return hiding{inner: func() traced { return traced{c} }} }

func (h hiding) B() valkey.Builder                          { return h.inner().B() }
func (h hiding) Dedicate() (valkey.DedicatedClient, func()) { return h.inner().Dedicate() }

func (h hiding) Do(ctx context.Context, cmd valkey.Completed) valkey.ValkeyResult {
	return h.inner().Do(ctx, cmd)
}

func (h hiding) DoMulti(ctx context.Context, cmds ...valkey.Completed) []valkey.ValkeyResult {
	return h.inner().DoMulti(ctx, cmds...)
}

var acquire = protocol.Request{Op: protocol.Acquire, Name: "name", Value: "value", Expiry: time.Hour, Timeout: time.Minute}

func TestSubscriptionLeavesATracedClientOpen(t *testing.T) {
	for kind, client := range map[string]valkey.Client{
		"single":   connect(t, protocoltest.NewServer(t).Addr(), ""),
		"cluster":  connect(t, rueidistest.NewCluster(t), ""),
		"sentinel": connect(t, rueidistest.NewSentinel(t), "master"),
	} {
		drivertest.WantNotifications(t, kind, driver.NewPool(traced{client}))
		drivertest.WantNotifications(t, kind, driver.NewBatchingPool(&traced{traced{client}}))
		drivertest.WantPolling(t, kind, driver.NewPool(hide(client)))
		if _, err := driver.NewPool(client).Ask(t.Context(), acquire); err != nil {
			t.Errorf("%s: got %v, want an open client", kind, err)
		}
	}
}

// The name of the server leads to the replica at first, so the pool must close the connection on which it has looked for a
// master, and must not close the client.
func TestWrappedClientLeavesAReplica(t *testing.T) {
	for name, wrap := range map[string]func(valkey.Client) valkey.Client{
		"traced": func(c valkey.Client) valkey.Client { return traced{c} },
		"hidden": func(c valkey.Client) valkey.Client { return hide(c) },
		"replaced": func(c valkey.Client) valkey.Client {
			closed := newClient(t, protocoltest.NewServer(t).Addr(), valkey.ClientOption{})
			closed.Close()
			return hiding{closed, hide(c).inner}
		},
	} {
		for _, kind := range []string{"AlwaysPipelining", "DisableAutoPipelining"} { // each has one shared connection
			t.Run(name+"/"+kind, func(t *testing.T) {
				client, failOver := connectToReplica(t, kinds[kind])
				p := driver.NewPool(wrap(client))
				t.Parallel()
				_, err := p.Ask(t.Context(), acquire)
				if err == nil {
					t.Fatal("the replica has granted the lock")
				}
				failOver()
				for deadline := time.Now().Add(30 * time.Second); err != nil && time.Now().Before(deadline); {
					<-time.After(10 * time.Millisecond)
					_, err = p.Ask(t.Context(), acquire)
				}
				if err != nil {
					t.Errorf("got %v, want an answer of the master", err)
				}
			})
		}
	}
}

// connectToReplica returns a client whose new connections lead to a replica until failOver is called.
func connectToReplica(t *testing.T, option valkey.ClientOption) (_ valkey.Client, failOver func()) {
	replica, master := protocoltest.NewServer(t), protocoltest.NewServer(t)
	replica.Answer("SET", "-READONLY You can't write against a read only replica.")
	var current atomic.Pointer[protocoltest.Server]
	current.Store(replica)
	option.DialFn = func(string, *net.Dialer, *tls.Config) (net.Conn, error) {
		return net.Dial("tcp", current.Load().Addr())
	}
	return newClient(t, replica.Addr(), option), func() { current.Store(master) }
}
