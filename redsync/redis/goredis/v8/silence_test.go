package goredis_test

import (
	"testing"
	"time"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/pool"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	drivertest.RunSilence(t, map[string]drivertest.Dial{
		"plain": plain(client.Options{PoolSize: 100}),
		"wrapped": func(t testing.TB, addr string) pool.Pool {
			return opened(t, struct{ *client.Client }{client.NewClient(&client.Options{Addr: addr, PoolSize: 100, ReadTimeout: time.Hour})})
		},
	})
}
