package redigo_test

import (
	"context"
	"log"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/redigo"
)

// Each replica of a service runs this function, and one replica at a time writes the report. The
// example needs a server on 127.0.0.1:6379.
func Example() {
	connections := &redis.Pool{
		MaxIdle:   16,
		MaxActive: 16,
		Wait:      true, // if all connections are busy, wait for one instead of failing
		DialContext: func(ctx context.Context) (redis.Conn, error) {
			return redis.DialContext(ctx, "tcp", "127.0.0.1:6379", redis.DialConnectTimeout(5*time.Second),
				redis.DialReadTimeout(5*time.Second), redis.DialWriteTimeout(5*time.Second))
		},
	}
	defer connections.Close()
	locker := redlatch.New(redigo.NewPool(connections))

	err := locker.Do(context.Background(), "report", func(ctx context.Context) error {
		// If ctx is cancelled, stop: the lock is lost.
		log.Print("other replicas wait until this function returns")
		return nil
	}, redlatch.WithMaxWait(5*time.Second))
	if err != nil {
		log.Print(err)
	}
}
