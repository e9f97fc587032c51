package fence_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/fence"
	"github.com/redlatch/redlatch/pool/memory"
)

// Client alice acquires the lock, and is then paused until the lock has expired. Meanwhile, client bob acquires the
// lock and writes. Then alice resumes and tries to write, unaware that the lock is lost. The write is rejected, because
// bob has a greater fencing token than alice.
func Example() {
	locker := redlatch.New(memory.New())
	var file string
	var guard fence.Register // for data on a server, use fence.Redis or fence.SQL
	write := func(m *redlatch.Mutex, text string) error {
		return guard.Do(m.Fence(), func() error { file = text; return nil })
	}

	alice := locker.NewMutex("file", redlatch.WithFence(), redlatch.WithExpiry(50*time.Millisecond))
	if err := alice.Lock(context.Background()); err != nil {
		log.Fatal(err)
	}
	// Here, alice is paused for longer than the expiry, for example by the scheduler, a page fault or a slow disk.

	bob := locker.NewMutex("file", redlatch.WithFence())
	if err := bob.Lock(context.Background()); err != nil { // waits until alice's lock has expired
		log.Fatal(err)
	}
	fmt.Println("bob writes:", write(bob, "bob's"))

	err := write(alice, "alice's")
	fmt.Println("alice is too late:", errors.Is(err, fence.ErrStale))
	fmt.Println("the file is", file)

	fmt.Println("bob writes again:", write(bob, "bob's last"))
	fmt.Println("the file is", file)

	// Output:
	// bob writes: <nil>
	// alice is too late: true
	// the file is bob's
	// bob writes again: <nil>
	// the file is bob's last
}
