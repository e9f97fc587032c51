package valkeygo_test

import (
	"testing"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
)

func TestZeroClients(t *testing.T) {
	clients := []valkey.Client{nil, struct{ valkey.Client }{}, new(spy)}
	drivertest.RunZeroClients(t, clients, driver.NewPool, driver.NewBatchingPool)
}
