package valkeygo_test

import (
	"testing"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
	"github.com/redlatch/redlatch/redsync/internal/dual/dualtest"
	"github.com/redlatch/redlatch/redsync/redis"
	"github.com/redlatch/redlatch/redsync/redis/valkeygo"
)

// A cmdable stands in for a valkeycompat.Cmdable.
type cmdable struct{ client valkey.Client }

func (c *cmdable) Client() valkey.Client { return c.client }

// newCmdable returns a client that is connected to addr. The client is closed when the test ends.
func newCmdable(t testing.TB, addr string) valkeygo.Cmdable {
	t.Helper()
	c, err := valkey.NewClient(valkey.ClientOption{InitAddress: []string{addr}, ForceSingleClient: true, PipelineMultiplex: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &cmdable{c}
}

func TestConformance(t *testing.T) {
	protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
		return valkeygo.NewPool(newCmdable(t, addr)).(pool.Pool)
	})
}

func TestDual(t *testing.T) {
	dualtest.Run(t, func(t testing.TB, addr string) redis.Pool { return valkeygo.NewPool(newCmdable(t, addr)) })
}

// Two pools with the same client have the same ID, even if different packages have created them.
func TestID(t *testing.T) {
	c := newCmdable(t, protocoltest.NewServer(t).Addr())
	id := func(p any) any { return p.(protocol.Identified).ID() }
	if id(valkeygo.NewPool(c)) != id(driver.NewPool(c.Client())) {
		t.Error("the pools have different IDs")
	}
}

func TestNewPoolOfNil(t *testing.T) {
	var none *cmdable
	for _, c := range []valkeygo.Cmdable{nil, none, &cmdable{}, struct{ valkeygo.Cmdable }{}} {
		if got := valkeygo.NewPool(c); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

func TestConnectionsStayOpen(t *testing.T) {
	dial := func(t testing.TB, addr string) pool.Pool { return valkeygo.NewPool(newCmdable(t, addr)).(pool.Pool) }
	t.Run("cancelled", func(t *testing.T) { drivertest.RunCancelled(t, dial) })
	t.Run("replica", func(t *testing.T) { drivertest.RunReplica(t, dial) })
}
