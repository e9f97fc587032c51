// Command redlock runs a job under a lock, on the servers that the variable LOCK_SERVERS lists.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	var pools []pool.Pool // one for each server
	for i, url := range strings.Split(os.Getenv("LOCK_SERVERS"), ",") {
		options, err := redis.ParseURL(url)
		if err != nil { // err can contain the password
			return fmt.Errorf("LOCK_SERVERS: server #%d needs a URL such as redis://host:6379/0", i)
		}
		pools = append(pools, goredis.NewPool(redis.NewClient(options)))
	}
	// Redlock needs neither of these two options.
	locker := redlatch.New(pools...).With(redlatch.WithExpiry(30*time.Second), redlatch.WithFence())
	defer func() { // lets the slowest server catch up
		closing, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		locker.Close(closing)
	}()

	if err := locker.Check(ctx, "app:*").Err(); err != nil {
		return err
	}
	return locker.Do(ctx, "app:report", func(ctx context.Context) error {
		fmt.Println("begin", redlatch.FromContext(ctx).Fence())
		time.Sleep(50 * time.Millisecond) // your work
		fmt.Println("end")
		return nil
	})
}
