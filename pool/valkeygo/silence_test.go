package valkeygo_test

import (
	"testing"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	dial := func(newPool func(valkey.Client) pool.Pool, kind string) drivertest.Dial {
		option := kinds[kind]
		option.ConnWriteTimeout = time.Hour
		return func(t testing.TB, addr string) pool.Pool { return newPool(newClient(t, addr, option)) }
	}
	drivertest.RunSilence(t, map[string]drivertest.Dial{
		"default":               dial(driver.NewPool, "default"),
		"DisableAutoPipelining": dial(driver.NewPool, "DisableAutoPipelining"),
		"batching":              dial(driver.NewBatchingPool, "default"),
	})
}
