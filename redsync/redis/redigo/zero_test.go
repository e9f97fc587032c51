package redigo_test

import (
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/redsync/redis/redigo"
)

func TestZeroClients(t *testing.T) {
	clients := []redigo.Pool{nil, new(redis.Pool), struct{ *redis.Pool }{}, struct{ redigo.Pool }{}}
	drivertest.RunZeroClients(t, clients, redigo.NewPool, redigo.NewBatchingPool)
}
