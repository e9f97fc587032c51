package rueidis_test

import (
	"testing"

	"github.com/redis/rueidis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	driver "github.com/redlatch/redlatch/pool/rueidis"
)

func TestZeroClients(t *testing.T) {
	clients := []rueidis.Client{nil, struct{ rueidis.Client }{}, new(spy)}
	drivertest.RunZeroClients(t, clients, driver.NewPool, driver.NewBatchingPool)
}
