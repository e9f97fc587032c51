package otel

import (
	"context"
	"sync"

	"go.opentelemetry.io/otel/metric"

	"github.com/redlatch/redlatch"
)

// A failingGauge keeps the gauge redlatch.node.failing up to date. It follows the health of each server that has ever
// failed, instead of counting events, because a discarded or idle Locker reports no recovery.
type failingGauge struct {
	metric.Int64UpDownCounter

	mu      sync.Mutex
	servers map[followedServer]*share // guarded by mu
}

func newFailingGauge(gauge metric.Int64UpDownCounter) *failingGauge {
	return &failingGauge{Int64UpDownCounter: gauge, servers: make(map[followedServer]*share)}
}

// A followedServer is a server as one Redis client sees it. Several servers can belong to one series.
type followedServer struct {
	series series
	health redlatch.NodeHealth
}

// A share is the part of a series that one server has added.
type share struct {
	value      int64 // 1 while the server fails, or else 0
	attributes metric.MeasurementOption
}

// follow handles an event of a server. The change is 1 for NodeFailed, and -1 for NodeRecovered.
func (g *failingGauge) follow(ctx context.Context, change int64, node series, attributes metric.MeasurementOption) {
	health, known := redlatch.NodeHealthOf(ctx)
	if !known { // only the events are known
		g.Add(ctx, change, attributes)
		return
	}
	server := followedServer{series: node, health: health}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.servers[server] == nil {
		g.servers[server] = &share{attributes: attributes}
	}
}

// update applies the current health of the servers to the gauge.
func (g *failingGauge) update(ctx context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for server, share := range g.servers {
		var value int64
		switch failing, known := server.health.Failing(); {
		case !known:
			delete(g.servers, server)
		case failing:
			value = 1
		}
		if value != share.value {
			g.Add(ctx, value-share.value, share.attributes)
			share.value = value
		}
	}
}
