package goredis_test

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/goredis"
)

func TestZeroClients(t *testing.T) {
	runZero(t, nil, (*redis.Client)(nil), new(redis.Client), new(redis.ClusterClient), new(redis.Ring), wrapped{})
}

func TestZeroAutoPipeliner(t *testing.T) {
	runZero(t, new(redis.AutoPipeliner))
}

// runZero tests each client on its own, and inside a mock.
func runZero(t *testing.T, clients ...redis.UniversalClient) {
	drivertest.RunZeroClients(t, clients, goredis.NewPool, goredis.NewBatchingPool)
	for _, zero := range clients {
		working := newClient(t, protocoltest.NewServer(t).Addr())
		drivertest.RunMock(t, goredis.NewPool(partial{zero, func() *redis.Client { return working }}))
	}
}
