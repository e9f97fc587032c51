package redlatch_test

import (
	"context"
	"fmt"
	"log"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// In all processes together, at most five exports run at the same time.
func ExampleWithPermits() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	other, err := locker.Hold(ctx, "export", redlatch.WithPermits(5))
	if err != nil {
		log.Fatal(err)
	}
	defer other.Release()

	err = locker.Do(ctx, "export", func(ctx context.Context) error { // does not wait for the other holder
		fmt.Println("exporting with permit", redlatch.Permit(ctx)) // 0 to 4
		return nil
	}, redlatch.WithPermits(5))
	if err != nil {
		log.Fatal(err)
	}
	// Output: exporting with permit 1
}

// Any number of processes read the catalog at the same time, but never while another process writes it.
func ExampleWithShared() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	other, err := locker.Hold(ctx, "lock:catalog", redlatch.WithShared())
	if err != nil {
		log.Fatal(err)
	}
	defer other.Release()

	err = locker.Do(ctx, "lock:catalog", func(context.Context) error { // does not wait for the other reader
		fmt.Println("reading; writers wait")
		return nil
	}, redlatch.WithShared())
	if err != nil {
		log.Fatal(err)
	}

	_, err = locker.Hold(ctx, "lock:catalog", redlatch.WithNoWait()) // a writer
	fmt.Println(err)
	// Output:
	// reading; writers wait
	// redlatch: lock "lock:catalog": another client holds the lock: readers
}

// Transfers in opposite directions cannot deadlock.
func ExampleLocker_DoAll() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	err := locker.DoAll(ctx, []string{"lock:account:7", "lock:account:3"}, func(context.Context) error {
		fmt.Println("holding both accounts")
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: holding both accounts
}

func ExampleLocker_HoldAll() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	held, err := locker.HoldAll(ctx, []string{"lock:account:7", "lock:account:3"}, redlatch.WithFence())
	if err != nil {
		log.Fatal(err)
	}
	defer held.Release()
	for _, name := range []string{"lock:account:7", "lock:account:9"} {
		fmt.Println(name, "has a fencing token:", redlatch.FenceOf(held.Context(), name) > 0)
	}
	// Output:
	// lock:account:7 has a fencing token: true
	// lock:account:9 has a fencing token: false
}

func ExampleWithPrefix() {
	server := memory.New()
	ctx, billing := context.Background(), redlatch.New(server).With(redlatch.WithPrefix("billing:"))

	err := billing.Do(ctx, "invoices", func(context.Context) error {
		for key := range server.Keys() {
			fmt.Println(key)
		}
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: billing:invoices
}
