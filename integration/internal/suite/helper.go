package suite

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
)

// Timeout is the longest time that a test waits for a condition. It is shorter than the expiry that app.LongTimeout
// sets. If the key of a lock with that option disappears during the wait, it was therefore deleted and did not expire.
const Timeout = 40 * time.Second

// ContentionTimeout is the longest time that a test waits for competing clients to complete their turns.
const ContentionTimeout = 5 * time.Minute

// Context returns a context that times out after half of Timeout. This time is shorter than the node timeout of
// locks with app.LongTimeout.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout/2)
	t.Cleanup(cancel)
	return ctx
}

// ShortContext returns a context that times out long before the node timeout of locks with app.MediumTimeout.
func ShortContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// CancelledContext returns a cancelled context, and the cause of the cancellation.
func CancelledContext() (context.Context, error) {
	cause := errors.New("the caller has disconnected")
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(cause)
	return ctx, cause
}

// Concurrently calls f with the numbers from 0 to n-1 at the same time, and returns the errors.
func Concurrently(n int, f func(i int) error) error {
	errs := make([]error, n)
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { errs[i] = f(i) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// Must ends the test if err is not nil.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
