package servers

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// engineWithoutRoutes returns an Engine whose probes have found no route. It panics if it starts a container.
func engineWithoutRoutes() *Engine {
	e := new(Engine)
	e.containerIPs.once.Do(func() {})
	e.hostNetwork.once.Do(func() {})
	return e
}

func TestMissingRouteSkipsAndNamesTheTest(t *testing.T) {
	for name, start := range map[string]func(*Group, TB){
		"Cluster":         func(g *Group, t TB) { g.Cluster(t, 1) },
		"Sentinel":        func(g *Group, t TB) { g.Sentinel(t, nil, nil) },
		"FailoverCluster": func(g *Group, t TB) { g.FailoverCluster(t) },
		"Local":           func(g *Group, t TB) { g.Local(t, Local{}) },
	} {
		e := engineWithoutRoutes()
		t.Run(name, func(t *testing.T) {
			start(e.Lease(t, "redis:7.0"), t)
			t.Error("the test was not skipped")
		})
		if err, want := e.LeftOut(), t.Name()+"/"+name; err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want an error that names %s", err, want)
		}
	}
}

func TestStartLocalFailsWithoutHostNetwork(t *testing.T) {
	if _, err := engineWithoutRoutes().StartLocal("redis:7.0"); !errors.Is(err, errNoHostNetwork) {
		t.Errorf("got %v, want %v", err, errNoHostNetwork)
	}
}

func TestGreetDetectsAProxy(t *testing.T) {
	server := listingServer(t)
	for addr, want := range map[string]bool{server: true, protocoltest.NewProxy(t, server).Addr(): false} {
		if direct, answers := greet(addr); direct != want || !answers {
			t.Errorf("got direct %v and answers %v, want %v and true", direct, answers, want)
		}
	}
}

// listingServer returns the address of a server that answers CLIENT LIST with the address of the client.
func listingServer(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				if lines.Text() == "LIST" {
					fmt.Fprintf(conn, "+id=1 addr=%s fd=8\r\n", conn.RemoteAddr())
				}
			}
			conn.Close()
		}
	}()
	return listener.Addr().String()
}
