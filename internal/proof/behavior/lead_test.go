package behavior_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestLeadIgnoresTheWaitLimitOfItsLocker(t *testing.T) {
	for name, limit := range map[string]redlatch.Option{"no wait": redlatch.WithNoWait(), "short wait": redlatch.WithMaxWait(time.Second)} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
				leader := mustHold(w, w.NewProcess().Locker, locktest.Name)
				time.AfterFunc(10*time.Second, func() { leader.Release() })
				l := w.Locker.With(limit).With(redlatch.WithOwner("candidate"))
				w.WantErr(l.Do(w.Context(), locktest.Name, noWork), redlatch.ErrTaken)

				led := false
				w.Must(l.Lead(w.Context(), locktest.Name, func(context.Context) error {
					led = true
					return nil
				}))
				if !led {
					w.Error("the candidate has not become the leader")
				}
			})
		})
	}
}

// The limit of the Locker does not end the wait for a second term either.
func TestFormerLeaderStaysACandidate(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		terms := 0
		w.Must(w.Locker.With(redlatch.WithNoWait()).Lead(w.Context(), locktest.Name, func(ctx context.Context) error {
			terms++
			if terms == 1 {
				w.Evict(0)
				w.Take(0)
				time.AfterFunc(10*time.Second, w.Free)
				<-ctx.Done()
			}
			return nil
		}))
		if terms != 2 {
			w.Errorf("got %d terms, want 2", terms)
		}
	})
}

func TestLeadObeysItsOwnWaitLimit(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Take(0)
		l := w.Locker.With(redlatch.WithMaxWait(time.Second))
		for _, limit := range []time.Duration{0, time.Second, time.Minute} {
			w.WantDuration(limit, func() {
				w.WantErr(l.Lead(w.Context(), locktest.Name, noWork, redlatch.WithMaxWait(limit)), redlatch.ErrTaken)
			})
		}
	})
}

func TestLeadNamesItsInvalidOption(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		err := w.Locker.Lead(w.Context(), locktest.Name, noWork, nil)
		w.WantErr(err, redlatch.ErrConfig)
		if want := "option #0 is nil"; !strings.Contains(err.Error(), want) {
			w.Errorf("got %q, want %q in it", err, want)
		}
	})
}
