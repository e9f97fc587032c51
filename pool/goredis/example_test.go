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

	err := locker.Do(ctx, "nightly-report", writeReport, redlatch.WithNoWait())
	switch {
	case errors.Is(err, redlatch.ErrTaken):
		log.Print("another replica writes the report: ", err)
	case err != nil:
		log.Fatal(err)
	}
}
