package rueidis_test

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/rueidis"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	dial := func(newPool func(rueidis.Client) pool.Pool, kind string) drivertest.Dial {
		option := kinds[kind]
		option.ConnWriteTimeout = time.Hour
		option.DialCtxFn = func(ctx context.Context, addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
			return drivertest.DialSlowly(ctx, addr)
		}
		return func(t testing.TB, addr string) pool.Pool { return newPool(newClient(t, addr, option)) }
	}
	drivertest.RunSilence(t, map[string]drivertest.Dial{
		"default":               dial(driver.NewPool, "default"),
		"DisableAutoPipelining": dial(driver.NewPool, "DisableAutoPipelining"),
		"batching":              dial(driver.NewBatchingPool, "default"),
	})
}

func TestConnectionsStayOpen(t *testing.T) {
	t.Parallel()
	for name, newPool := range map[string]func(rueidis.Client) pool.Pool{"single": driver.NewPool, "batching": driver.NewBatchingPool} {
		dial := func(t testing.TB, addr string) pool.Pool { return newPool(newClient(t, addr, kinds["default"])) }
		t.Run(name+"/cancelled", func(t *testing.T) { drivertest.RunCancelled(t, dial) })
		t.Run(name+"/recurring", func(t *testing.T) { drivertest.RunRecurring(t, dial) })
		t.Run(name+"/replica", func(t *testing.T) { drivertest.RunReplica(t, dial) })
	}
}
