package redlatch_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// Every replica of a service runs this program at night, but only one of them writes the report. A real program passes the
// pool of a driver, such as goredis.NewPool(client), instead of the node in memory.
func Example() {
	locker := redlatch.New(memory.New())

	ran, err := locker.Once(context.Background(), "nightly-report", 12*time.Hour, writeReport, redlatch.WithMaxWait(24*time.Hour))
	switch {
	case err != nil:
		log.Fatal(err)
	case !ran:
		log.Print("another replica has written the report")
	}
}

func writeReport(ctx context.Context) error { return ctx.Err() }

// Tests can use a node in memory instead of a server.
func ExampleNew() {
	ctx := context.Background()
	locker := redlatch.New(memory.New())
	first, second := locker.NewMutex("nightly-report"), locker.NewMutex("nightly-report")
	fmt.Println(first.Lock(ctx))
	fmt.Println(errors.Is(second.TryLock(ctx), redlatch.ErrTaken))
	fmt.Println(first.Unlock(ctx))
	fmt.Println(second.TryLock(ctx))
	// Output:
	// <nil>
	// true
	// <nil>
	// <nil>
}

// With three independent servers, any two of them can grant a lock.
func ExampleNew_majority() {
	ctx := context.Background()
	a, b, c := memory.New(), memory.New(), memory.New()
	mutex := redlatch.New(a, b, c).NewMutex("nightly-report")
	fmt.Println(mutex.Lock(ctx))
	a.Clear() // one server loses its data
	fmt.Println(mutex.Extend(ctx))
	fmt.Println(mutex.Unlock(ctx))
	// Output:
	// <nil>
	// <nil>
	// <nil>
}

// NewJoint adds or replaces several servers in one move. First, the clients switch to NewJoint, one by one. Once all of
// them have switched, and the old locks have ended, they switch to New with the new servers, again one by one.
func ExampleNewJoint() {
	ctx := context.Background()
	// Create one pool for each server. The server a is in both lists, so both get the same pool.
	a, b, c := memory.New(), memory.New(), memory.New()
	old := redlatch.New(a)
	joint := redlatch.NewJoint([]pool.Pool{a}, []pool.Pool{a, b, c})

	fmt.Println(old.NewMutex("nightly-report").Lock(ctx))
	err := joint.NewMutex("nightly-report").TryLock(ctx)
	fmt.Println(errors.Is(err, redlatch.ErrTaken))
	// Output:
	// <nil>
	// true
}

// Do renews the lock while the function runs, and cancels the function's context if the lock is lost.
func ExampleLocker_Do() {
	locker := redlatch.New(memory.New())
	err := locker.Do(context.Background(), "nightly-report", func(ctx context.Context) error {
		for page := range 3 {
			select {
			case <-time.After(100 * time.Millisecond): // some work
				fmt.Println("page", page)
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		return nil
	})
	fmt.Println(err)
	// Output:
	// page 0
	// page 1
	// page 2
	// <nil>
}

// Do returns ErrLost if the lock was lost while the function ran.
func ExampleLocker_Do_lost() {
	node := memory.New()
	err := redlatch.New(node).Do(context.Background(), "nightly-report", func(ctx context.Context) error {
		node.Clear()                          // the server loses its data
		redlatch.FromContext(ctx).Extend(ctx) // notices the loss before the next renewal does
		<-ctx.Done()                          // the function must stop now
		return errors.New("the report is not finished")
	})
	fmt.Println(errors.Is(err, redlatch.ErrLost))
	fmt.Println(err)
	// Output:
	// true
	// redlatch: lock "nightly-report": the lock is lost: node #0: its key has expired, or was deleted; the report is not finished
}

// With WithMinHold, the lock is held for a minute, although the work takes less time. Three replicas try to clean up,
// but only the first one does so.
func ExampleWithMinHold() {
	node := memory.New()
	for replica := range 3 {
		locker := redlatch.New(node).With(redlatch.WithNoWait(), redlatch.WithMinHold(time.Minute))
		err := locker.Do(context.Background(), "cleanup", func(context.Context) error {
			fmt.Println("replica", replica, "cleans up")
			return nil
		})
		fmt.Println(errors.Is(err, redlatch.ErrTaken))
	}
	// Output:
	// replica 0 cleans up
	// false
	// true
	// true
}

// One function can acquire a lock with Hold, and another function can release it.
func ExampleLocker_Hold() {
	locker := redlatch.New(memory.New())
	held, err := locker.Hold(context.Background(), "lock:repo:42")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("held:", held.Context().Err() == nil)
	fmt.Println(held.Release())
	fmt.Println("held:", held.Context().Err() == nil)
	// Output:
	// held: true
	// <nil>
	// held: false
}

// One process acquires the lock, and another process continues the work. The lock is not free in between.
func ExampleHeld_Detach() {
	ctx, server := context.Background(), memory.New()
	frontend, worker := redlatch.New(server), redlatch.New(server) // usually in two processes

	held, err := frontend.Hold(ctx, "lock:upload:7", redlatch.WithExpiry(time.Minute)) // the worker must begin within a minute
	if err != nil {
		log.Fatal(err)
	}
	value, err := held.Detach()
	if err != nil {
		log.Fatal(err)
	}

	err = worker.Do(ctx, "lock:upload:7", func(context.Context) error {
		fmt.Println("no other client has held the lock in between")
		return nil
	}, redlatch.WithValue(value))
	if err != nil {
		log.Fatal(err)
	}
	// Output: no other client has held the lock in between
}

// The process is the leader until its function returns.
func ExampleLocker_Lead() {
	locker := redlatch.New(memory.New())
	ctx, stop := context.WithCancel(context.Background())
	err := locker.Lead(ctx, "scheduler", func(ctx context.Context) error {
		fmt.Println("this process leads")
		stop() // a real program would call stop when it receives SIGTERM
		<-ctx.Done()
		return nil
	})
	fmt.Println(err)
	// Output:
	// this process leads
	// <nil>
}

// Each holder has a greater fencing token than the previous holder. A database can therefore reject writes from a
// client that has lost the lock: see package fence.
func ExampleMutex_Fence() {
	locker := redlatch.New(memory.New()).With(redlatch.WithFence())
	var tokens []uint64
	for range 2 {
		err := locker.Do(context.Background(), "file", func(ctx context.Context) error {
			tokens = append(tokens, redlatch.FromContext(ctx).Fence())
			return nil
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(tokens[1] > tokens[0])
	// Output:
	// true
}

// The lock is renewed until Unlock.
func ExampleMutex_Lock() {
	ctx := context.Background()
	mutex := redlatch.New(memory.New()).NewMutex("lock:cart:7")
	if err := mutex.Lock(ctx); err != nil {
		log.Fatal(err)
	}
	defer mutex.Unlock(ctx)
	fmt.Println("holding", mutex.Name())
	// Output: holding lock:cart:7
}

// If the context ends while another client holds the lock, the error matches context.DeadlineExceeded as well as
// ErrTaken.
func ExampleMutex_Lock_deadline() {
	locker := redlatch.New(memory.New())
	locker.NewMutex("nightly-report").Lock(context.Background())

	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	err := locker.NewMutex("nightly-report").Lock(ctx)
	fmt.Println("too late:", errors.Is(err, context.DeadlineExceeded))
	fmt.Println("taken:", errors.Is(err, redlatch.ErrTaken))
	// Output:
	// too late: true
	// taken: true
}

// A Mutex with its own WithExpiry is not renewed, so it must be extended well before its lock expires.
func ExampleMutex_Extend() {
	ctx := context.Background()
	mutex := redlatch.New(memory.New()).NewMutex("nightly-report", redlatch.WithExpiry(3*time.Second))
	if err := mutex.Lock(ctx); err != nil {
		log.Fatal(err)
	}
	defer mutex.Unlock(ctx)
	for step := range 3 {
		if time.Until(mutex.Until()) < 2*time.Second {
			if err := mutex.Extend(ctx); err != nil {
				log.Fatal(err)
			}
		}
		fmt.Println("step", step)
	}
	// Output:
	// step 0
	// step 1
	// step 2
}

// LogTo writes the events of a lock to a logger.
func ExampleLogTo() {
	log := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{
		Level: slog.LevelDebug,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			switch a.Key {
			case "level", "msg", "lock", "error":
				return a
			}
			return slog.Attr{} // omit times, which differ in each run
		},
	}))
	locker := redlatch.New(memory.New()).With(redlatch.WithHooks(redlatch.LogTo(log)))
	mutex := locker.NewMutex("nightly-report")
	mutex.Lock(context.Background())
	mutex.Extend(context.Background())
	mutex.Unlock(context.Background())
	// Output:
	// level=DEBUG msg="lock acquired" lock=nightly-report
	// level=DEBUG msg="lock extended" lock=nightly-report
	// level=DEBUG msg="lock released" lock=nightly-report
}

// This hook measures how long calls wait for a lock, and how long locks are held. It also counts the locks that are
// held now.
func ExampleWithHooks() {
	var held atomic.Int64
	var waits, holds []time.Duration // a real program would use histograms
	measure := func(_ context.Context, e redlatch.Event) {
		switch e.Kind {
		case redlatch.Acquired:
			waits = append(waits, e.Took)
			held.Add(1)
		}
		if e.Held > 0 { // the lock was released or lost
			holds = append(holds, e.Held)
			held.Add(-1)
		}
	}
	mutex := redlatch.New(memory.New()).NewMutex("nightly-report", redlatch.WithHooks(measure))
	mutex.Lock(context.Background())
	fmt.Println("held:", held.Load())
	mutex.Unlock(context.Background())
	fmt.Println("held:", held.Load(), "measured:", len(waits), len(holds))
	// Output:
	// held: 1
	// held: 0 measured: 1 1
}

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

	for _, name := range []string{"lock:export:7", "lock:export:3", "backup"} {
		held, err := locker.Hold(ctx, name)
		if err != nil {
			log.Fatal(err)
		}
		defer held.Release()
	}

	for status, err := range locker.List(ctx, "lock:export:") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(status.Name, status.State, status.Owner)
	}
	// Output:
	// lock:export:3 held worker-1
	// lock:export:7 held worker-1
}
