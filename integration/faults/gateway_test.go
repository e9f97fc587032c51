package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/rs/zerolog"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A gateway stands between clients and a server, like a NAT. Clients connect to its Proxy.
type gateway struct {
	*pooltest.Proxy
	server  string
	mapping *pooltest.Proxy // carries the connections that the gateway will forget
}

func newGateway(t testing.TB, s *servers.Server) *gateway {
	mapping := pooltest.NewProxy(t, s.Addr())
	t.Cleanup(mapping.Refuse) // the commands on forgotten connections must never reach the server
	return &gateway{pooltest.NewProxy(t, mapping.Addr()), s.Addr(), mapping}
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
