package rueidis_test

import (
	"testing"

	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/redsync/redis/rueidis"
)

func TestZeroClients(t *testing.T) {
	clients := []rueidiscompat.Cmdable{
		nil, new(rueidiscompat.Compat), struct{ rueidiscompat.Cmdable }{}, &struct{ rueidiscompat.Compat }{},
	}
	drivertest.RunZeroClients(t, clients, rueidis.NewPool, rueidis.NewBatchingPool)
}
