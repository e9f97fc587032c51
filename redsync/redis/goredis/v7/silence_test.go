package goredis

import (
	"testing"

	client "github.com/go-redis/redis/v7"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	drivertest.RunSilence(t, map[string]drivertest.Dial{
		"plain":   plain(client.Options{PoolSize: 100}),
		"retries": plain(client.Options{PoolSize: 100, MaxRetries: 3}),
	})
}

func TestCancelledCall(t *testing.T) { drivertest.RunCancelled(t, kinds["plain"]) }
