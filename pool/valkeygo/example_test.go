package valkeygo_test

import (
	"context"
	"log"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/valkeygo"
)

// The example needs a server on 127.0.0.1:6379.
func ExampleNewPool() {
	client, err := valkey.NewClient(valkey.ClientOption{InitAddress: []string{"127.0.0.1:6379"}})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	locker := redlatch.New(valkeygo.NewPool(client))
	err = locker.Do(context.Background(), "nightly-report", func(ctx context.Context) error {
		return nil // the work
	})
	if err != nil {
		log.Fatal(err)
	}
}
