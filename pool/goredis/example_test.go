package goredis_test

import (
	"context"
	"errors"
	"log"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

func writeReport(context.Context) error { return nil }

// Each replica of a service runs this function, and one replica at a time writes the report. The
// example needs a server on 127.0.0.1:6379.
func ExampleNewPool() {
	ctx := context.Background()
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:6379"})
	locker := redlatch.New(goredis.NewPool(client))

	acquired := false // writeReport can return the ErrTaken of another lock
	err := locker.Do(ctx, "nightly-report", func(ctx context.Context) error {
		acquired = true
		return writeReport(ctx) // must return soon after ctx is cancelled, because the lock is then lost
	}, redlatch.WithNoWait())
	switch {
	case !acquired && errors.Is(err, redlatch.ErrTaken):
		log.Print("another replica writes the report: ", err)
	case err != nil:
		log.Fatal(err)
	}
}
