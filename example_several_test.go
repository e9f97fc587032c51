package redlatch_test

import (
	"context"
	"fmt"
	"log"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// In all processes together, at most five exports run at the same time.
func export(ctx context.Context, locker *redlatch.Locker) error {
	return locker.Do(ctx, "export", func(ctx context.Context) error {
		fmt.Println("exporting with permit", redlatch.Permit(ctx)) // 0 to 4
		return nil
	}, redlatch.WithPermits(5))
}

func ExampleWithPermits() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	other, err := locker.Hold(ctx, "export", redlatch.WithPermits(5))
	if err != nil {
		log.Fatal(err)
	}
	defer other.Release()
	if err := export(ctx, locker); err != nil { // does not wait for the other holder
		log.Fatal(err)
	}
	// Output: exporting with permit 1
}

// Any number of processes read the catalog at the same time, but never while another process writes it.
func readCatalog(ctx context.Context, locker *redlatch.Locker) error {
	return locker.Do(ctx, "lock:catalog", func(ctx context.Context) error {
		fmt.Println("reading; writers wait")
		return nil
	}, redlatch.WithShared())
}

func ExampleWithShared() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	other, err := locker.Hold(ctx, "lock:catalog", redlatch.WithShared())
	if err != nil {
		log.Fatal(err)
	}
	defer other.Release()
	if err := readCatalog(ctx, locker); err != nil { // does not wait for the other reader
		log.Fatal(err)
	}
	_, err = locker.Hold(ctx, "lock:catalog", redlatch.WithNoWait()) // a writer
	fmt.Println(err)
	// Output:
	// reading; writers wait
	// redlatch: lock "lock:catalog": another client holds the lock: readers
}

// Transfers in opposite directions cannot deadlock.
func transfer(ctx context.Context, locker *redlatch.Locker, from, to string) error {
	return locker.DoAll(ctx, []string{"lock:" + from, "lock:" + to}, func(ctx context.Context) error {
		fmt.Println("holding", from, "and", to)
		return nil
	})
}

func ExampleLocker_DoAll() {
	ctx, locker := context.Background(), redlatch.New(memory.New())

	if err := transfer(ctx, locker, "account:7", "account:3"); err != nil {
		log.Fatal(err)
	}
	// Output: holding account:7 and account:3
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
