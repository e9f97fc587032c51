package goredistest

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// AssumeStats tests the statistics that the driver reads by name. The client must have one server.
func AssumeStats(t *testing.T, open Kind) {
	node := open(t, protocoltest.NewServer(t).Addr())
	checkouts := node.(traits.Pool).Traits().Checkouts
	wantYes(t.Context(), t, node, protocol.Acquire, "first")
	drivertest.Assume(t, "PoolStats().Misses counts a command on a new connection", checkouts(), 1)
	wantYes(t.Context(), t, node, protocol.Acquire, "second")
	drivertest.Assume(t, "PoolStats().Hits counts a command on an idle connection", checkouts(), 2)
	drivertest.Assume(t, "PoolStats().IdleConns counts the idle connections", driver.Idle(node.(protocol.Identified).ID()), 1)
	drivertest.Assume(t, "the private field connPool has a method IdleLen", driver.SharedIdle(node.(protocol.Sharer).SharedClient()), 1)
}

// AssumeCopies tests that the driver finds the connections that a client shares with its copies.
func AssumeCopies[Client any](t *testing.T, client, copied *Client) {
	t.Helper()
	shared := driver.SharedClient(client, nil) == driver.SharedClient(copied, nil)
	drivertest.Assume(t, "copies of a client share a private field connPool, nodes, sharding or shards", shared, true)
}

// OpenWatched returns a node whose client has one connection. The client calls dialling before it opens a connection.
type OpenWatched func(addr string, dialling func()) pool.Pool

// AssumeStamp tests that the driver sees when a renewal has a connection.
func AssumeStamp(t *testing.T, open OpenWatched) {
	addr := protocoltest.NewServer(t).Addr()
	wantYes(t.Context(), t, open(addr, func() {}), protocol.Acquire, "lock")
	var usage *driver.Usage
	node := open(addr, func() {
		drivertest.Assume(t, "go-redis does not call an argument's MarshalBinary before it has a connection", usage.Busy(), 0)
	})
	usage = &driver.StateOf(node.(protocol.Sharer).SharedClient()).Usage
	wantYes(scope.ForRenewals(t.Context()), t, node, protocol.Extend, "lock")
	drivertest.Assume(t, "go-redis calls the MarshalBinary of a renewal's expiry when it writes the command", usage.Busy() > 0, true)
}

// AssumeMark tests that the driver counts how often go-redis writes a command. The client must have retries.
func AssumeMark(t *testing.T, open Kind) {
	server := protocoltest.NewServer(t)
	proxy := protocoltest.NewProxy(t, server.Addr())
	commander := open(t, proxy.Addr()).(interface{ Commander() protocol.Commander }).Commander()
	resends := func() bool {
		_, resent, err := commander.Do(t.Context(), time.Minute, "SET", "lock", "v", "NX", "PX", time.Hour.Milliseconds())
		if err != nil {
			t.Error(err)
		}
		return resent
	}
	drivertest.Assume(t, "go-redis calls an argument's MarshalBinary only once for one write", !resends(), true)

	server.Answer("SET", "$100") // the rest of this reply never arrives
	resent := make(chan bool, 1)
	go func() { resent <- resends() }()
	drivertest.Await(t, "the second command", func() bool { return server.Count("SET") > 1 })
	server.Answer("SET", "")
	proxy.Cut()
	drivertest.Assume(t, "go-redis calls an argument's MarshalBinary again for a retry", <-resent, true)
}

// wantYes sends a request that must succeed.
func wantYes(ctx context.Context, t *testing.T, node pool.Pool, op protocol.Op, name string) {
	t.Helper()
	req := protocol.Request{Op: op, Name: name, Value: "v", Expiry: time.Hour, Timeout: time.Minute}
	if a, err := node.Ask(ctx, req); a.State != protocol.Yes {
		t.Errorf("%v: got %v, %v, want Yes", op, a.State, err)
	}
}

// AssumeClosed tests that the driver sees without a command whether a client is closed. It closes the client.
func AssumeClosed(t *testing.T, client io.Closer) {
	t.Helper()
	before := driver.PoolClosed(client)
	client.Close()
	drivertest.Assume(t, "Close closes the private channel closedCh of a client's pool", !before && driver.PoolClosed(client), true)
}
