package goredis

import (
	"testing"

	client "github.com/go-redis/redis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
)

func TestZeroClients(t *testing.T) {
	clients := []*client.Client{nil, {}}
	drivertest.RunZeroClients(t, clients, NewPool)
}
