// Package task contains tasks for which services often use a lock, although Redis can do them in one step. Each task
// has a one-step version, and a multi-step version that needs a lock. docs/using.md links to the versions with one
// step.
package task

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
)

// A Task is an operation that many processes run at the same time. Each task has its own keys.
type Task struct {
	Name string
	By   string // the Redis feature that does the task in one step

	// The function Before prepares an empty server. It is nil if the task needs no preparation.
	Before func(ctx context.Context, client *redis.Client) error

	// OneStep does the task in one step, and Steps does it in several steps. The last argument is a sequence number
	// that starts at 0 in each process.
	OneStep, Steps func(ctx context.Context, client *redis.Client, call int) error

	// The function Wrong returns the number of calls that had no effect, or repeated the work of another call. Its last
	// argument is the total number of calls since the server was emptied. The result is 0 if no call was interrupted by
	// another call between two steps.
	Wrong func(ctx context.Context, client *redis.Client, calls int) (int, error)
}

// All returns all tasks.
func All() []Task { return []Task{visits, budget, cart, transfer, invoice} }

// Locked runs the multi-step version of the task while holding a lock.
func (t Task) Locked(ctx context.Context, client *redis.Client, locker *redlatch.Locker, call int) error {
	return locker.Do(ctx, "lock", func(ctx context.Context) error {
		return t.Steps(ctx, client, call)
	})
}
