package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/rs/zerolog"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// A gateway stands between clients and a server, like a NAT. Clients connect to its Proxy.
type gateway struct {
	*protocoltest.Proxy
	server  string
	mapping *protocoltest.Proxy // carries the connections that the gateway will forget
}

func newGateway(t testing.TB, s *servers.Server) *gateway {
	mapping := protocoltest.NewProxy(t, s.Addr())
	t.Cleanup(mapping.Refuse) // the commands on forgotten connections must never reach the server
	return &gateway{protocoltest.NewProxy(t, mapping.Addr()), s.Addr(), mapping}
}

// stall holds back all data for the duration d. It returns at once.
func (g *gateway) stall(d time.Duration) {
	g.Stop()
	time.AfterFunc(d, g.Resume)
}

// forget silently drops the current connections: they stay open, but carry no more data. New connections work. A gateway
// can forget its connections only once.
func (g *gateway) forget() {
	g.Redirect(g.server)
	g.mapping.Stop()
}

// newSlowLink returns the address of a proxy for s, and a function that delays all further replies by a duration.
func newSlowLink(t testing.TB, s *servers.Server) (addr string, delay func(time.Duration)) {
	api := toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop()) // this API server is never started
	proxy := toxiproxy.NewProxy(api, t.Name(), "127.0.0.1:0", s.Addr())
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Stop)
	return proxy.Listen, func(d time.Duration) {
		toxic := fmt.Sprintf(`{"type": "latency", "stream": "downstream", "attributes": {"latency": %d}}`, d.Milliseconds())
		if _, err := proxy.Toxics.AddToxicJson(strings.NewReader(toxic)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStatusAfterAGatewayHasDroppedConnections(t *testing.T) {
	cases := make(map[string]func(testing.TB, string) pool.Pool)
	for _, name := range app.SubscribingDrivers {
		cases[name] = app.Drivers[name]
	}
	atOnce(t, cases, func(t *testing.T, s *servers.Server, newPool func(testing.TB, string) pool.Pool, prefix string) error {
		gateway := newGateway(t, s)
		l := redlatch.New(newPool(t, gateway.Addr()))
		want := app.LockMany(t, l.With(app.LongTimeout), prefix)
		gateway.forget()
		if got, err := app.Listed(t, l, prefix); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("got the list %.100q and %v, want %.100q", got, err, want)
		}
		if got, err := l.Status(suite.Context(t), prefix+"10"); err != nil || app.StatusText(got) != want[0] {
			return fmt.Errorf("got the status %s and %v, want %s", app.StatusText(got), err, want[0])
		}
		return nil
	})
}
