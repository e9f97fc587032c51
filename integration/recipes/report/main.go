package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

func main() {
	ctx := context.Background()
	client := redis.NewClient(&redis.Options{Addr: "localhost:6379"})
	locker := redlatch.New(goredis.NewPool(client))

	err := locker.Do(ctx, "report", func(ctx context.Context) error {
		// If ctx is cancelled, stop: the lock is lost.
		fmt.Println("Other processes wait until this function returns.")
		return nil
	}, redlatch.WithMaxWait(5*time.Second))
	if err != nil {
		log.Fatal(err)
	}
}
