package redigo_test

import (
	"testing"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	dials := make(map[string]drivertest.Dial)
	for _, kind := range []string{"DialContext", "TestOnBorrow", "another's pool", "limited"} {
		dials[kind] = func(t testing.TB, addr string) pool.Pool { return opened(t, kinds[kind](addr)) }
	}
	drivertest.RunSilence(t, dials)
}
