package goredis

import (
	"testing"

	client "github.com/go-redis/redis/v7"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
)

func TestZeroClients(t *testing.T) {
	clients := []client.UniversalClient{
		nil, new(client.Client), new(client.ClusterClient), new(client.Ring),
		struct{ client.UniversalClient }{}, &struct{ client.Client }{}, &struct{ client.ClusterClient }{},
	}
	drivertest.RunZeroClients(t, clients, NewPool)
}
