package redlatch_test

import (
	"context"
	"fmt"
	"log"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// The leader passes its address to WithOwner, so that followers can find it.
func ExampleLocker_Status() {
	ctx := context.Background()
	locker := redlatch.New(memory.New())

	leader, err := locker.Hold(ctx, "scheduler", redlatch.WithOwner("10.0.0.7:8080"))
	if err != nil {
		log.Fatal(err)
	}
	defer leader.Release()

	if status, err := locker.Status(ctx, "scheduler"); err == nil && status.State == redlatch.StateHeld {
		fmt.Println("the leader is at", status.Owner)
	}
	// Output: the leader is at 10.0.0.7:8080
}

func ExampleLocker_Watch() {
	ctx := context.Background()
	locker := redlatch.New(memory.New())

	leader, err := locker.Hold(ctx, "scheduler", redlatch.WithOwner("10.0.0.7:8080"))
	if err != nil {
		log.Fatal(err)
	}

	for status, err := range locker.Watch(ctx, "scheduler") {
		if err != nil {
			log.Print(err) // Watch goes on if a retry can succeed
			continue
		}
		if status.State != redlatch.StateHeld {
			fmt.Println("there is no leader")
			break
		}
		fmt.Println("the leader is at", status.Owner)
		leader.Release()
	}
	// Output:
	// the leader is at 10.0.0.7:8080
	// there is no leader
}

func ExampleLocker_List() {
	ctx := context.Background()
	locker := redlatch.New(memory.New()).With(redlatch.WithOwner("worker-1"))

	for _, name := range []string{"export:7", "export:3", "backup"} {
		held, err := locker.Hold(ctx, name)
		if err != nil {
			log.Fatal(err)
		}
		defer held.Release()
	}

	for status, err := range locker.List(ctx, "export:") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(status.Name, status.State, status.Owner)
	}
	// Output:
	// export:3 held worker-1
	// export:7 held worker-1
}
