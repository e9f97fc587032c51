package rueidis_test

import (
	"testing"

	client "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/rueidis"
	"github.com/redlatch/redlatch/redsync/internal/dual/dualtest"
	"github.com/redlatch/redlatch/redsync/redis"
	"github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// newCmdable returns a client that is connected to addr. The client is closed when the test ends.
func newCmdable(t testing.TB, addr string) rueidiscompat.Cmdable {
	t.Helper()
	c, err := client.NewClient(client.ClientOption{InitAddress: []string{addr}, ForceSingleClient: true, PipelineMultiplex: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return rueidiscompat.NewAdapter(c)
}

func TestConformance(t *testing.T) {
	protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
		return rueidis.NewPool(newCmdable(t, addr)).(pool.Pool)
	})
}

func TestDual(t *testing.T) {
	dualtest.Run(t, func(t testing.TB, addr string) redis.Pool { return rueidis.NewPool(newCmdable(t, addr)) })
}

// Two pools with the same client have the same ID, even if different packages have created them.
func TestID(t *testing.T) {
	c := newCmdable(t, protocoltest.NewServer(t).Addr())
	id := func(p any) any { return p.(protocol.Identified).ID() }
	if id(rueidis.NewPool(c)) != id(driver.NewPool(c.Client())) {
		t.Error("the pools have different IDs")
	}
}

func TestNewPoolOfNil(t *testing.T) {
	var none *rueidiscompat.Compat
	for _, c := range []rueidiscompat.Cmdable{nil, none, rueidiscompat.NewAdapter(nil)} {
		if got := rueidis.NewPool(c); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

func TestConnectionsStayOpen(t *testing.T) {
	dial := func(t testing.TB, addr string) pool.Pool { return rueidis.NewPool(newCmdable(t, addr)).(pool.Pool) }
	t.Run("cancelled", func(t *testing.T) { drivertest.RunCancelled(t, dial) })
	t.Run("replica", func(t *testing.T) { drivertest.RunReplica(t, dial) })
}
