package rueidis_test

import (
	"context"
	"log"

	"github.com/redis/rueidis"

	"github.com/redlatch/redlatch"
	driver "github.com/redlatch/redlatch/pool/rueidis"
)

// The example needs a server on 127.0.0.1:6379.
func ExampleNewPool() {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:6379"}})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	locker := redlatch.New(driver.NewPool(client))
	err = locker.Do(context.Background(), "nightly-report", func(ctx context.Context) error {
		return nil // the work
	})
	if err != nil {
		log.Fatal(err)
	}
}
