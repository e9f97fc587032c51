package recipes

import (
	"context"
	"slices"

	"github.com/redlatch/redlatch"
)

// DoAll runs the function while it holds all locks. It acquires the locks in the order of their names, so that two
// processes cannot deadlock.
func DoAll(ctx context.Context, locker *redlatch.Locker, names []string, fn func(context.Context) error) error {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, name := range slices.Backward(names) {
		inner := fn
		fn = func(ctx context.Context) error { return locker.Do(ctx, name, inner) }
	}
	return fn(ctx)
}
