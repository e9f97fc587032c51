package recipes

import (
	"context"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/redigo"
)

// SetUpRedigo returns the Locker of a service that uses redigo.
func SetUpRedigo(address string) *redlatch.Locker {
	return redlatch.New(redigo.NewPool(&redis.Pool{
		MaxIdle:   16,
		MaxActive: 16,
		Wait:      true, // if all connections are busy, wait for one instead of failing
		DialContext: func(ctx context.Context) (redis.Conn, error) {
			return redis.DialContext(ctx, "tcp", address, redis.DialConnectTimeout(5*time.Second),
				redis.DialReadTimeout(5*time.Second), redis.DialWriteTimeout(5*time.Second))
		},
	}))
}
