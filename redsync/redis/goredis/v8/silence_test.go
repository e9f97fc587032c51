package goredis_test

import (
	"testing"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	drivertest.RunSilence(t, map[string]drivertest.Dial{"plain": plain(client.Options{PoolSize: 100})})
}
