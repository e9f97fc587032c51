package recipes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A slowCache is a Cache whose answers take 5 ms.
type slowCache struct{ values sync.Map }

func (c *slowCache) Get(_ context.Context, key string) (string, bool, error) {
	stored, found := c.values.Load(key)
	time.Sleep(5 * time.Millisecond)
	value, _ := stored.(string)
	return value, found, nil
}

func (c *slowCache) Set(_ context.Context, key, value string) error {
	time.Sleep(5 * time.Millisecond)
	c.values.Store(key, value)
	return nil
}

// onServers runs the test in virtual time, first with one server and then with three.
func onServers(t *testing.T, test func(t *testing.T, servers []*memory.Node)) {
	t.Run("one server", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, []*memory.Node{memory.New()}) })
	})
	t.Run("three servers", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, []*memory.Node{memory.New(), memory.New(), memory.New()}) })
	})
}

// stampede calls Cached with an empty cache from 200 goroutines in 5 Lockers. A request to a server takes 2 ms.
// stampede returns the errors of the calls, and the time at which the last call returned.
func stampede(t *testing.T, servers []*memory.Node, compute func(context.Context) (string, error)) (errs []error, end time.Time) {
	var (
		cache   slowCache
		callers sync.WaitGroup
		mu      sync.Mutex
	)
	for range 5 {
		var pools []pool.Pool
		for _, server := range servers {
			distant := pooltest.Wrap(server)
			distant.Delay(time.Millisecond, time.Millisecond)
			pools = append(pools, distant)
		}
		locker := redlatch.New(pools...)
		defer locker.Close(t.Context())
		for range 40 {
			callers.Go(func() {
				value, err := Cached(t.Context(), locker, &cache, "prices", compute)
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					errs = append(errs, err)
				} else if value != "42" {
					t.Errorf("got the value %q, want 42", value)
				}
			})
		}
	}
	callers.Wait()
	return errs, time.Now()
}

// One caller computes the value, even if the computation outlasts the wait for the lock. The other callers do not
// acquire the lock one after another, which would take almost 2 s of virtual time.
func TestCachedComputesOnce(t *testing.T) {
	for _, duration := range []time.Duration{10 * time.Millisecond, 530 * time.Millisecond} {
		onServers(t, func(t *testing.T, servers []*memory.Node) {
			computed := make(chan time.Time, 200)
			errs, end := stampede(t, servers, func(context.Context) (string, error) {
				time.Sleep(duration)
				computed <- time.Now()
				return "42", nil
			})
			if len(errs) != 0 || len(computed) != 1 {
				t.Fatalf("got %d computations and the errors %v, want 1 and no errors", len(computed), errs)
			}
			if delay := end.Sub(<-computed); delay > 150*time.Millisecond {
				t.Errorf("the last caller returned %v after the computation, want at most 150 ms", delay)
			}
		})
	}
}

// If a computation fails, only its caller receives the error, and the next caller computes the value. The error
// ErrTaken, as from another lock inside the computation, is no exception.
func TestCachedAfterAFailure(t *testing.T) {
	for _, failure := range []error{errors.New("the database is down"), fmt.Errorf("another lock: %w", redlatch.ErrTaken)} {
		onServers(t, func(t *testing.T, servers []*memory.Node) {
			var runs atomic.Int32
			errs, _ := stampede(t, servers, func(context.Context) (string, error) {
				time.Sleep(150 * time.Millisecond)
				if runs.Add(1) == 1 {
					return "", failure
				}
				return "42", nil
			})
			if runs.Load() != 2 || len(errs) != 1 || !errors.Is(errs[0], failure) {
				t.Errorf("got %d computations and the errors %v, want 2 and only %q", runs.Load(), errs, failure)
			}
		})
	}
}

// While another client holds the lock, a caller waits until its context ends. A cached value needs no lock.
func TestCachedWhileTheLockIsHeld(t *testing.T) {
	onServers(t, func(t *testing.T, servers []*memory.Node) {
		held, err := newLocker(servers).Hold(t.Context(), "lock:cache:prices")
		if err != nil {
			t.Fatal(err)
		}
		defer held.Release()
		locker, cache := newLocker(servers), new(slowCache)
		defer locker.Close(t.Context())
		compute := func(context.Context) (string, error) { return "", errors.New("computed without the lock") }

		for _, timeout := range []time.Duration{50 * time.Millisecond, 105 * time.Millisecond, time.Second} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			if _, err := Cached(ctx, locker, cache, "prices", compute); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("after %v: got %v, want the error of the context", timeout, err)
			}
			cancel()
		}

		cache.values.Store("prices", "42")
		if value, err := Cached(t.Context(), locker, cache, "prices", compute); value != "42" || err != nil {
			t.Errorf("got %q and %v, want the cached value", value, err)
		}
	})
}
