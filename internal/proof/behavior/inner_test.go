package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestTakenInnerLockIsNoTakenOuterLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		var own error
		work := func(ctx context.Context) error {
			own = fmt.Errorf("%w: %w", errJob, w.Locker.Do(ctx, locktest.Name, noWork, redlatch.WithNoWait()))
			return own
		}
		for name, call := range map[string]func() error{
			"Do":    func() error { return w.Locker.Do(w.Context(), "outer", work) },
			"DoAll": func() error { return w.Locker.DoAll(w.Context(), []string{"a", "b"}, work) },
			"Lead":  func() error { return w.Locker.Lead(w.Context(), "outer", work) },
			"Once":  func() error { _, err := w.Locker.Once(w.Context(), "outer", time.Minute, work); return err },
		} {
			err := call()
			w.WantErr(err, errJob, own)
			if errors.Is(err, redlatch.ErrTaken) || !errors.As(err, new(*redlatch.NodeError)) || err.Error() != own.Error() {
				w.Errorf("%s: got %v, want all of %v, except ErrTaken", name, err, own)
			}
		}
	})
}

// An errgroup cancels its context with the error of another goroutine.
func TestCauseOfTheContextIsNoTakenLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		ctx, cancel := context.WithCancelCause(w.Context())
		cause := fmt.Errorf("another lock: %w", redlatch.ErrTaken)
		cancel(cause)
		err := w.Locker.Do(ctx, locktest.Name, noWork)
		w.WantErr(err, context.Canceled, cause)
		if errors.Is(err, redlatch.ErrTaken) {
			w.Errorf("got %v, want no ErrTaken", err)
		}
	})
}

// derivations contains the usual ways to derive a context. The functions of cleanup end the results.
func derivations(cleanup func(func())) map[string]func(context.Context) context.Context {
	kept := func(ctx context.Context, cancel context.CancelFunc) context.Context {
		cleanup(cancel)
		return ctx
	}
	return map[string]func(context.Context) context.Context{
		"itself":  func(ctx context.Context) context.Context { return ctx },
		"value":   func(ctx context.Context) context.Context { return context.WithValue(ctx, bodyKey{}, 1) },
		"cancel":  func(ctx context.Context) context.Context { return kept(context.WithCancel(ctx)) },
		"timeout": func(ctx context.Context) context.Context { return kept(context.WithTimeout(ctx, time.Hour)) },
		"several": func(ctx context.Context) context.Context {
			return kept(context.WithCancel(context.WithValue(kept(context.WithTimeout(ctx, time.Hour)), bodyKey{}, 1)))
		},
	}
}

func TestOnlyADetachedContextWaitsForItsParent(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		for name, derive := range derivations(w.Cleanup) {
			followUp := make(chan error, 1)
			w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
				w.WantErr(w.Locker.Do(derive(ctx), locktest.Name, noWork, redlatch.WithNoWait()), redlatch.ErrConfig)
				detached := derive(context.WithoutCancel(derive(ctx)))
				go func() { followUp <- w.Locker.Do(detached, locktest.Name, noWork) }()
				time.Sleep(time.Minute)
				if len(followUp) > 0 {
					w.Errorf("%s: the follow-up has not waited", name)
				}
				return nil
			}))
			w.Must(<-followUp)
		}
	})
}

// The context of a Held does not end with the outer lock, but its caller works under that lock.
func TestHeldWithinDoCannotWaitForTheOuterLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Must(w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
			for parent, want := range map[context.Context]error{ctx: redlatch.ErrConfig, context.WithoutCancel(ctx): redlatch.ErrTaken} {
				held, err := w.Locker.Hold(parent, "inner")
				w.Must(err)
				w.WantErr(w.Locker.Do(held.Context(), locktest.Name, noWork, redlatch.WithNoWait()), want)
				w.Must(held.Release())
			}
			return nil
		}))
	})
}
