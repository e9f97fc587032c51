package recipes

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// An outage is a Locker whose only server can fail.
type outage struct {
	*testing.T
	server *pooltest.Faulty
	locker *redlatch.Locker
}

func withOutage(t *testing.T, test func(outage)) {
	synctest.Test(t, func(t *testing.T) {
		server := pooltest.Wrap(memory.New())
		locker := redlatch.New(server)
		test(outage{t, server, locker})
		server.Refuse(nil)
		server.Resume()
		locker.Close(t.Context())
	})
}

// want calls DoEvenIfDown, and compares the number of runs and the error. Each run must begin within about a second.
func (o outage) want(ctx context.Context, work task, wantRuns int, wantErr error) {
	o.Helper()
	runs, start := 0, time.Now()
	err := DoEvenIfDown(ctx, o.locker, "lock:thumbnail", func(ctx context.Context) error {
		runs++
		if waited := time.Since(start); waited > 1300*time.Millisecond {
			o.Errorf("the work has begun after %v, want about a second at most", waited)
		}
		return work(ctx)
	})
	if runs != wantRuns || !errors.Is(err, wantErr) {
		o.Errorf("got %d runs and %v, want %d and %v", runs, err, wantRuns, wantErr)
	}
}

func succeed(context.Context) error { return nil }

var errWrongPassword = &pool.ServerError{Message: "WRONGPASS invalid username-password pair or user is disabled."}

func TestDoEvenIfDownHoldsTheLock(t *testing.T) {
	withOutage(t, func(o outage) {
		o.want(o.Context(), func(ctx context.Context) error {
			o.want(ctx, succeed, 0, redlatch.ErrTaken)
			return nil
		}, 1, nil)
	})
}

func TestDoEvenIfDownWithServerDown(t *testing.T) {
	withOutage(t, func(o outage) {
		failure := errors.New("the disk is full")
		o.server.Refuse(syscall.ECONNREFUSED)
		o.want(o.Context(), succeed, 1, nil)
		o.want(o.Context(), func(context.Context) error { return failure }, 1, failure)
	})
}

func TestDoEvenIfDownWithServerHung(t *testing.T) {
	withOutage(t, func(o outage) {
		o.want(o.Context(), succeed, 1, nil)
		o.server.Hang()
		for range 3 {
			o.want(o.Context(), succeed, 1, nil)
		}
	})
}

func TestDoEvenIfDownWithLockLost(t *testing.T) {
	withOutage(t, func(o outage) {
		o.want(o.Context(), func(ctx context.Context) error {
			o.server.Refuse(syscall.ECONNREFUSED)
			time.Sleep(2 * expiry)
			return ctx.Err()
		}, 1, nil)
	})
}

// The work itself can return the ErrNoQuorum of another lock.
func TestDoEvenIfDownWithWorkFailed(t *testing.T) {
	withOutage(t, func(o outage) {
		o.want(o.Context(), func(context.Context) error { return redlatch.ErrNoQuorum }, 1, redlatch.ErrNoQuorum)
	})
}

func TestDoEvenIfDownWithContextEnded(t *testing.T) {
	for _, limit := range []time.Duration{0, 500 * time.Millisecond} {
		withOutage(t, func(o outage) {
			o.server.Hang()
			ctx, cancel := context.WithTimeout(o.Context(), limit)
			defer cancel()
			o.want(ctx, succeed, 0, context.DeadlineExceeded)
		})
	}
}

// The error matches ErrNoQuorum, but the caller has given up in the meantime.
func TestDoEvenIfDownWithContextEndedDuringFailure(t *testing.T) {
	withOutage(t, func(o outage) {
		ctx, cancel := context.WithCancel(o.Context())
		defer cancel()
		o.locker = o.locker.With(redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.AcquireFailed {
				cancel()
			}
		}))
		o.server.Hang()
		o.want(ctx, succeed, 0, redlatch.ErrNoQuorum)
	})
}

func TestDoEvenIfDownWithWrongPassword(t *testing.T) {
	withOutage(t, func(o outage) {
		o.server.Refuse(errWrongPassword)
		o.want(o.Context(), succeed, 0, redlatch.ErrConfig)
	})
}

// A password that has worked before looks like an outage, as docs/recipes.md says.
func TestDoEvenIfDownWithPasswordChanged(t *testing.T) {
	withOutage(t, func(o outage) {
		o.want(o.Context(), succeed, 1, nil)
		o.server.Refuse(errWrongPassword)
		o.want(o.Context(), succeed, 1, nil)
	})
}
