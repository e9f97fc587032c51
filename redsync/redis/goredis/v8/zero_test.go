package goredis_test

import (
	"testing"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	goredis "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
)

func TestZeroClients(t *testing.T) {
	clients := []client.UniversalClient{
		nil, new(client.Client), new(client.ClusterClient), new(client.Ring),
		struct{ client.UniversalClient }{}, &struct{ client.Client }{}, &struct{ client.ClusterClient }{},
	}
	drivertest.RunZeroClients(t, clients, goredis.NewPool, goredis.NewBatchingPool)
}
