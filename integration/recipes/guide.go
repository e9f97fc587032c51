package recipes

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

// This file contains the short pieces of code that the guides show.

// SetUp returns the Locker of a service.
func SetUp(address string) *redlatch.Locker {
	client := redis.NewClient(&redis.Options{Addr: address})
	return redlatch.New(goredis.NewPool(client)).With(
		redlatch.WithHooks(redlatch.LogTo(slog.Default())), // logs failed calls, lost locks and failing servers
	)
}

// LeadScheduler runs schedule in one replica at a time.
func LeadScheduler(ctx context.Context, locker *redlatch.Locker, schedule func(context.Context) error) error {
	return locker.Lead(ctx, "scheduler", schedule)
}

// ReportWithLimits writes a report that must not hang.
func ReportWithLimits(ctx context.Context, locker *redlatch.Locker, writeReport func(context.Context) error) error {
	return locker.Do(ctx, "nightly-report", writeReport, redlatch.WithMaxHold(time.Hour))
}

// WriteWithToken passes the fencing token of the lock to write.
func WriteWithToken(ctx context.Context, locker *redlatch.Locker, write func(ctx context.Context, token uint64) error) error {
	return locker.Do(ctx, "lock:accounts", func(ctx context.Context) error {
		token := redlatch.FenceOf(ctx, "lock:accounts")
		return write(ctx, token) // must fail if the database has seen a greater token
	}, redlatch.WithFence())
}

// LockBoth moves money while it holds the locks of both accounts.
func LockBoth(ctx context.Context, locker *redlatch.Locker, from, to string, moveMoney func(context.Context) error) error {
	return locker.DoAll(ctx, []string{"lock:account:" + from, "lock:account:" + to}, moveMoney)
}

// LimitExports lets at most five exports run at the same time, in all processes together.
func LimitExports(ctx context.Context, locker *redlatch.Locker, export func(context.Context) error) error {
	return locker.Do(ctx, "export", export, redlatch.WithPermits(5))
}

// ReadTogether reads the catalog beside other readers, but never beside a writer.
func ReadTogether(ctx context.Context, locker *redlatch.Locker, readCatalog func(context.Context) error) error {
	return locker.Do(ctx, "lock:catalog", readCatalog, redlatch.WithShared())
}

// FindLeader passes the address of the leader to use.
func FindLeader(ctx context.Context, locker *redlatch.Locker, use func(address string)) {
	if status, err := locker.Status(ctx, "scheduler"); err == nil && status.State == redlatch.StateHeld {
		use(status.Owner)
	}
}

// FollowLeader passes the address of each new leader to use, until ctx ends.
func FollowLeader(ctx context.Context, locker *redlatch.Locker, use func(address string)) {
	for status, err := range locker.Watch(ctx, "scheduler") {
		if err != nil {
			log.Print(err)
		}
		use(status.Owner) // empty while no leader is known
	}
}

// AcceptUpload returns the value that a worker needs to take the lock over.
func AcceptUpload(ctx context.Context, locker *redlatch.Locker) (string, error) {
	held, err := locker.Hold(ctx, "lock:upload:7", redlatch.WithExpiry(time.Minute)) // the worker must begin within a minute
	if err != nil {
		return "", err
	}
	defer held.Release() // does nothing after Detach
	return held.Detach()
}

// ConvertUpload takes over the lock of AcceptUpload.
func ConvertUpload(ctx context.Context, locker *redlatch.Locker, value string, convert func(context.Context) error) error {
	return locker.Do(ctx, "lock:upload:7", convert, redlatch.WithValue(value))
}

// CheckServers checks the servers before a program begins to use them.
func CheckServers(ctx context.Context, locker *redlatch.Locker) error {
	report := locker.Check(ctx, "app:*", "nightly-report")
	fmt.Fprint(os.Stderr, report)
	return report.Err()
}
