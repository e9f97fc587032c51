package driver_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// The context of Unlock ends after a second.
func TestUnlockOfARecurringValueWaitsForTheClient(t *testing.T) {
	obeysDeadline := func(ctx context.Context) {
		end, _ := ctx.Deadline()
		time.Sleep(time.Until(end))
	}
	for name, test := range map[string]struct {
		block       func(context.Context)
		least, most time.Duration
	}{
		"cancellation": {func(ctx context.Context) { <-ctx.Done() }, time.Second, 1250 * time.Millisecond},
		"deadline":     {obeysDeadline, time.Second, 1250 * time.Millisecond},
		"own timeout":  {func(context.Context) { time.Sleep(12 * time.Second) }, 12 * time.Second, 12 * time.Second},
		"no timeout":   {func(context.Context) { time.Sleep(time.Hour) }, 30 * time.Second, 30 * time.Second},
	} {
		for _, servers := range []int{1, 3} {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(2 * time.Hour)
				m := blockingLocker(servers, test.block).NewMutex("n", redlatch.WithValue("worker"))
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				start := time.Now()
				err := m.Unlock(ctx)
				if took := time.Since(start); took < test.least || took > test.most {
					t.Errorf("%s, %d servers: Unlock took %v, want %v to %v", name, servers, took, test.least, test.most)
				}
				for _, want := range []error{redlatch.ErrNotReleased, context.DeadlineExceeded, pool.ErrNoAnswer} {
					if !errors.Is(err, want) {
						t.Errorf("%s, %d servers: got %v, want %v", name, servers, err, want)
					}
				}
			})
		}
	}
}

func TestNodeTimeoutLeavesNoReleaseToTheClient(t *testing.T) {
	for _, servers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Hour)
			l := blockingLocker(servers, func(ctx context.Context) {
				<-ctx.Done()
				time.Sleep(time.Second)
			})
			start := time.Now()
			err := l.NewMutex("n", redlatch.WithValue("worker"), redlatch.WithNodeTimeout(time.Second)).Unlock(t.Context())
			if took := time.Since(start); took != 2*time.Second || !errors.Is(err, pool.ErrNoAnswer) {
				t.Errorf("%d servers: got %v after %v, want ErrNoAnswer after 2s", servers, err, took)
			}
		})
	}
}

// blockingLocker returns a Locker whose clients fail each command when the given function has returned.
func blockingLocker(servers int, block func(context.Context)) *redlatch.Locker {
	var pools []pool.Pool
	for range servers {
		l := newLibrary(func(ctx context.Context) error {
			block(ctx)
			return context.Canceled
		})
		pools = append(pools, driver.NewNode(l, l, l.State, l))
	}
	return redlatch.New(pools...)
}

// A hidingLibrary does not report its retries.
type hidingLibrary struct{ *library }

func (hidingLibrary) HidesResends() bool { return true }

// The acquire finds a new key with its own value. Only after a timeout can that key come from an earlier attempt.
func TestSlowAcquireSuspectsItsOwnKey(t *testing.T) {
	for took, suspects := range map[time.Duration]bool{2900 * time.Millisecond: false, 3 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			l := hidingLibrary{newLibrary(nil)}
			l.Send = func(*driver.ClientCall) (any, bool, error) {
				time.Sleep(took)
				return []any{int64(0), time.Hour.Milliseconds(), "v"}, false, nil
			}
			req := protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: time.Hour, Explain: true, Reused: true}
			if a, err := protocol.NewRedis(l).Ask(t.Context(), req); (err != nil) != suspects || a.State == protocol.Yes {
				t.Errorf("after %v: got %v, %v, want an error: %v", took, a.State, err, suspects)
			}
		})
	}
}
