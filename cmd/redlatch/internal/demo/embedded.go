package demo

import (
	"fmt"

	"github.com/alicebob/miniredis/v2"
)

// An embedded server is a Redis-compatible server that runs in this process, on a free port of 127.0.0.1.
type embedded struct {
	server *miniredis.Miniredis
	addr   string // stays the same after a restart
}

func startEmbedded(n int) ([]*embedded, error) {
	var nodes []*embedded
	for range n {
		server := miniredis.NewMiniRedis()
		server.ClockTTL(true) // without this call, keys would never expire
		if err := server.StartAddr("127.0.0.1:0"); err != nil {
			closeAll(nodes)
			return nil, fmt.Errorf("cannot start a server on 127.0.0.1: %w", err)
		}
		nodes = append(nodes, &embedded{server, server.Addr()})
	}
	return nodes, nil
}

// stop closes all connections and refuses new ones. The server keeps its data, and keys continue to expire.
func (e *embedded) stop() { e.server.Close() }

// restart makes the server accept connections again, on the same port.
func (e *embedded) restart() error { return e.server.StartAddr(e.addr) }

func closeAll(nodes []*embedded) {
	for _, e := range nodes {
		e.stop()
	}
}
