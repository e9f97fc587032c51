package driver_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

type tenant struct{}

// However many calls give up, one request at a time connects, with the context values of a caller.
func TestRecoveryConnectsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r driver.Recovery
		var checks atomic.Int32
		hang := func(ctx context.Context, req pool.Request) (pool.Answer, error) {
			if req.Op == pool.Check {
				if checks.Add(1); ctx.Value(tenant{}) != "a" || req.Name != "n" {
					t.Errorf("got %+v for the tenant %v", req, ctx.Value(tenant{}))
				}
			}
			<-ctx.Done()
			return pool.Answer{}, ctx.Err()
		}
		for range 80 {
			ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), tenant{}, "a"), 99*time.Millisecond)
			r.Ask(ctx, pool.Request{Op: pool.Acquire, Name: "n", Value: "v", Timeout: time.Second}, hang)
			cancel()
		}
		time.Sleep(time.Minute)
		if got := checks.Load(); got != 2 {
			t.Errorf("got %d attempts to connect in 8 s, want 2", got)
		}
	})
}

func TestRecoveryReloadsAtALimitedRate(t *testing.T) {
	for name, test := range map[string]struct {
		err    error
		detour bool
		want   int32
	}{
		"an answer":        {nil, false, 0},
		"a refusal":        {&pool.ServerError{Message: "NOPERM"}, false, 0},
		"a cancelled call": {context.Canceled, false, 0},
		"a silent master":  {nil, true, 10},
		"a dead master":    {pool.NotSent(syscall.ECONNREFUSED), false, 10},
		"a timeout":        {pool.NoAnswer(time.Second), false, 10},
		"a cut-off master": {&pool.ServerError{Message: "CLUSTERDOWN The cluster is down"}, false, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			var reloads atomic.Int32
			r := driver.Recovery{Reload: func(context.Context) { reloads.Add(1) }}
			for range 1400 {
				r.Ask(t.Context(), pool.Request{Detour: test.detour}, func(context.Context, pool.Request) (pool.Answer, error) {
					return pool.Answer{}, test.err
				})
				time.Sleep(7 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			if got := reloads.Load(); got != test.want {
				t.Errorf("%s: got %d reloads in 10 s, want %d", name, got, test.want)
			}
		})
	}
}

// A redialling commander hides its failures to connect until a command gives up.
type redialling struct{ pool.Commander }

func (redialling) Do(ctx context.Context, timeout time.Duration, _ ...any) (any, bool, error) {
	bounded, cancel := driver.WithTimeout(ctx, timeout)
	defer cancel()
	<-bounded.Done()
	return nil, false, pool.NotSent(driver.EndError(ctx, timeout))
}

func TestOnlyAnAcquireEndsAtARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		n := driver.NewNode(nil, redialling{})
		n.Refused = func(context.Context) error {
			if time.Since(start) < time.Second/2 {
				return nil
			}
			return syscall.ECONNREFUSED
		}
		var calls sync.WaitGroup
		for op, want := range map[pool.Op]struct {
			err   error
			after time.Duration
		}{
			pool.Acquire: {syscall.ECONNREFUSED, 600 * time.Millisecond},
			pool.Extend:  {pool.ErrNoAnswer, 3 * time.Second},
		} {
			calls.Go(func() {
				_, err := n.Ask(t.Context(), pool.Request{Op: op, Name: "n", Value: "v", Expiry: time.Hour, Timeout: 3 * time.Second})
				if took := time.Since(start); !errors.Is(err, want.err) || !errors.Is(err, pool.ErrNotSent) || took != want.after {
					t.Errorf("%v: got %v after %v, want %v after %v", op, err, took, want.err, want.after)
				}
			})
		}
		calls.Wait()
		time.Sleep(time.Minute)
	})
}

// The idle connections survive a short silence, and are closed at a limited rate during a long one.
func TestRecoveryClosesIdleConnections(t *testing.T) {
	for silence, want := range map[time.Duration]int32{300 * time.Millisecond: 0, time.Second: 5} {
		synctest.Test(t, func(t *testing.T) {
			var closings atomic.Int32
			r := driver.Recovery{CloseIdle: func(context.Context) { closings.Add(1) }}
			for range 25 {
				go r.Ask(t.Context(), pool.Request{Detour: true, Timeout: time.Minute}, func(context.Context, pool.Request) (pool.Answer, error) {
					time.Sleep(silence)
					return pool.Answer{}, nil
				})
				time.Sleep(410 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			if got := closings.Load(); got != want {
				t.Errorf("silence of %v: got %d closings in 10 s, want %d", silence, got, want)
			}
		})
	}
}

func TestRecoveryKeepsTheOnlyConnectionFree(t *testing.T) {
	for err, want := range map[error]int32{pool.ErrNoAnswer: 1, pool.NotSent(pool.ErrNoAnswer): 2} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			r := driver.Recovery{PoolSize: 1}
			r.Ask(t.Context(), pool.Request{}, func(context.Context, pool.Request) (pool.Answer, error) {
				requests.Add(1)
				return pool.Answer{}, err
			})
			synctest.Wait()
			if got := requests.Load(); got != want {
				t.Errorf("%#v: got %d requests, want %d", err, got, want)
			}
		})
	}
}
