package valkeygo_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"testing"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/rueidis/rueidistest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
)

// newClient returns a client for the server at addr, and closes the client when the test ends.
func newClient(t testing.TB, addr string, option valkey.ClientOption) valkey.Client {
	t.Helper()
	option.InitAddress = []string{addr}
	option.ForceSingleClient = true
	client, err := valkey.NewClient(option)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// kinds lists common options that change how a client uses its connections. A client with several
// connections has its own test, TestSeveralConnections, because more than one connection can be
// broken at the same time.
var kinds = map[string]valkey.ClientOption{
	"default":               {PipelineMultiplex: -1},
	"RESP2":                 {PipelineMultiplex: -1, AlwaysRESP2: true, DisableCache: true},
	"AlwaysPipelining":      {PipelineMultiplex: -1, AlwaysPipelining: true},
	"DisableAutoPipelining": {PipelineMultiplex: -1, DisableAutoPipelining: true},
	"DisableRetry":          {PipelineMultiplex: -1, DisableRetry: true},
}

func TestConformance(t *testing.T) {
	t.Run("batching", func(t *testing.T) {
		t.Parallel()
		protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
			return driver.NewBatchingPool(newClient(t, addr, kinds["default"]))
		})
	})
	for kind, option := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
				return driver.NewPool(newClient(t, addr, option))
			})
		})
	}
}

// A client that uses RESP2 opens another connection for subscriptions.
func TestListening(t *testing.T) {
	for _, kind := range []string{"default", "RESP2"} {
		option := kinds[kind]
		dial := func(t testing.TB, addr string) pool.Pool { return driver.NewPool(newClient(t, addr, option)) }
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocoltest.RunListening(t, protocoltest.NewServer(t).Addr(), dial)
			protocoltest.RunNoNotifications(t, dial)
		})
	}
}

// A clusterClient pretends to be connected to a Redis Cluster with one master.
type clusterClient struct{ valkey.Client }

func (clusterClient) Mode() valkey.ClientMode { return valkey.ClientModeCluster }

func TestListeningThroughWrappers(t *testing.T) {
	for name, wrap := range map[string]func(valkey.Client) valkey.Client{
		"cluster":         func(c valkey.Client) valkey.Client { return clusterClient{c} },
		"partial":         func(c valkey.Client) valkey.Client { return partial{c} },
		"partial cluster": func(c valkey.Client) valkey.Client { return clusterClient{partial{c}} },
		"single":          func(c valkey.Client) valkey.Client { return &struct{ valkey.Client }{c} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := newClient(t, protocoltest.NewServer(t).Addr(), valkey.ClientOption{})
			drivertest.WantNotifications(t, name, driver.NewPool(wrap(client)))
			drivertest.WantShared(t, driver.NewPool(client), driver.NewPool(wrap(client)), driver.NewBatchingPool(wrap(wrap(client))))
		})
	}
}

// A partial client lacks the methods for subscriptions.
type partial struct{ valkey.Client }

func (partial) Dedicate() (valkey.DedicatedClient, func()) { return nil, nil }
func (partial) Nodes() map[string]valkey.Client            { panic("not implemented") }

func TestWrappersWithoutNotifications(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	client := newClient(t, addr, valkey.ClientOption{})
	type router struct {
		valkey.Client
		other valkey.Client
	}
	drivertest.WantPolling(t, "two clients", driver.NewPool(router{client, newClient(t, addr, valkey.ClientOption{})}))
}

// A client has four connections by default. A call succeeds even if the server has closed all of
// them.
func TestSeveralConnections(t *testing.T) {
	proxy := protocoltest.NewProxy(t, protocoltest.NewServer(t).Addr())
	node := driver.NewPool(newClient(t, proxy.Addr(), valkey.ClientOption{}))
	protocoltest.Run(t, node)
	for range 100 {
		proxy.Cut()
		if _, err := node.Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v"}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCommandCount(t *testing.T) {
	for kind, option := range kinds {
		t.Run(kind, func(t *testing.T) {
			protocoltest.RunCommands(t, func(t testing.TB, addr string) pool.Pool {
				return driver.NewPool(newClient(t, addr, option))
			})
		})
	}
}

func TestClientBehaviour(t *testing.T) {
	rueidistest.Run(t, func(t testing.TB, addr string, o rueidistest.Options) rueidistest.Client {
		option := valkey.ClientOption{PipelineMultiplex: -1, ConnLifetime: o.Lifetime, RingScaleEachConn: o.Ring}
		if o.Dial != nil {
			option.DialFn = func(addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) { return o.Dial(addr) }
		}
		client := newClient(t, addr, option)
		return rueidistest.Client{
			Node: driver.NewPool(client),
			Ping: func(ctx context.Context) { client.Do(ctx, client.B().Ping().Build()) },
		}
	})
}

// A spy records the hash slots of its commands.
type spy struct {
	valkey.Client
	slots []uint16
}

func (s *spy) Do(ctx context.Context, cmd valkey.Completed) valkey.ValkeyResult {
	s.slots = append(s.slots, cmd.Slot())
	return s.Client.Do(ctx, cmd)
}

// In a Redis Cluster, each command is sent to the server that stores its key.
func TestSlots(t *testing.T) {
	s := &spy{Client: newClient(t, protocoltest.NewServer(t).Addr(), valkey.ClientOption{})}
	commander := driver.NewPool(s).(interface{ Commander() protocol.Commander }).Commander()
	get, ping := s.B().Get().Key("name").Build(), s.B().Ping().Build()
	if get.Slot() == ping.Slot() {
		t.Fatal("GET and PING have the same slot")
	}
	for _, args := range [][]any{
		{"GET", "name"},
		{"SET", "name", "v", "NX", "PX", int64(1)},
		{"PTTL", "name"},
		{"EVAL", "text", int64(1), "name", "v"},
		{"EVALSHA", "hash", int64(1), "name", "v"},
	} {
		s.slots = nil
		commander.Do(t.Context(), 0, args...)
		if len(s.slots) != 1 || s.slots[0] != get.Slot() {
			t.Errorf("%v: sent to %v, want %v", args, s.slots, get.Slot())
		}
	}
	s.slots = nil
	commander.Do(t.Context(), 0, "PUBLISH", "inbox", "")
	if len(s.slots) != 1 || s.slots[0] != ping.Slot() {
		t.Errorf("PUBLISH: sent to %v, want %v", s.slots, ping.Slot())
	}
}

func TestNewPoolOfNil(t *testing.T) {
	var none *spy
	for _, client := range []valkey.Client{nil, none} {
		if got := driver.NewPool(client); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

// Two nodes have the same ID if they use the same client.
func TestID(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	p, q := newClient(t, addr, valkey.ClientOption{}), newClient(t, addr, valkey.ClientOption{})
	id := func(c valkey.Client) any { return driver.NewPool(c).(protocol.Identified).ID() }
	if id(p) != id(p) {
		t.Error("two nodes with the same client have different IDs")
	}
	if id(p) == id(q) {
		t.Error("two nodes with different clients have the same ID")
	}
}

func TestClosedClient(t *testing.T) {
	client := newClient(t, protocoltest.NewServer(t).Addr(), valkey.ClientOption{})
	node := driver.NewPool(client)
	client.Close()
	_, err := node.Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v"})
	if !errors.Is(err, valkey.ErrClosing) || !errors.Is(err, pool.ErrClientClosed) || errors.Is(err, pool.ErrClosed) {
		t.Errorf("got %v, want valkey.ErrClosing", err)
	}
}
