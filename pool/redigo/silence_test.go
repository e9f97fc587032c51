package redigo_test

import (
	"testing"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	dials := make(map[string]drivertest.Dial)
	for _, kind := range []string{"DialContext", "TestOnBorrow", "another's pool", "limited"} {
		dials[kind] = func(t testing.TB, addr string) pool.Pool { return opened(t, kinds[kind](addr)) }
	}
	drivertest.RunSilence(t, dials)
}

func TestPoolSize(t *testing.T) {
	if got := redigo.NewBatchingPool(kinds["limited"]("")).(pool.Sized).PoolSize(); got != 2 {
		t.Errorf("got %d, want 2", got)
	}
}
