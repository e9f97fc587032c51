package redlatch_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// acceptUpload returns the value that the worker needs to take the lock over.
func acceptUpload(ctx context.Context, locker *redlatch.Locker) (string, error) {
	held, err := locker.Hold(ctx, "lock:upload:7", redlatch.WithExpiry(time.Minute)) // the worker must begin within a minute
	if err != nil {
		return "", err
	}
	defer held.Release() // does nothing after Detach
	return held.Detach()
}

func convertUpload(ctx context.Context, locker *redlatch.Locker, value string) error {
	return locker.Do(ctx, "lock:upload:7", func(ctx context.Context) error {
		fmt.Println("no other client has held the lock in between")
		return nil
	}, redlatch.WithValue(value))
}

func ExampleHeld_Detach() {
	ctx, server := context.Background(), memory.New()
	frontend, worker := redlatch.New(server), redlatch.New(server) // usually in two processes

	value, err := acceptUpload(ctx, frontend)
	if err != nil {
		log.Fatal(err)
	}
	if err := convertUpload(ctx, worker, value); err != nil {
		log.Fatal(err)
	}
	// Output: no other client has held the lock in between
}
