package behavior_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

var holdsAMinute = redlatch.WithMinHold(time.Minute)

// wantRetainedUntil checks that the lock is retained until just before end, and free at that time.
func wantRetainedUntil(w *locktest.World, end time.Time) {
	w.Helper()
	time.Sleep(time.Until(end) - time.Millisecond)
	status, err := w.NewProcess().Status(w.Context(), locktest.Name)
	if err != nil || status.State != redlatch.StateRetained {
		w.Errorf("got the state %q and %v, want a retained lock", status.State, err)
	}
	wantTaken(w)
	time.Sleep(time.Millisecond)
	w.WantNoKeys()
}

func TestUnlockKeepsTheMinHold(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var events locktest.Recorder
		m := defaultMutex(w, holdsAMinute, redlatch.WithHooks(events.Hook))
		for _, lock := range []func(context.Context) error{m.Lock, m.TryLock} {
			w.Must(lock(w.Context()))
			end := time.Now().Add(time.Minute)
			time.Sleep(20 * time.Second)
			events.Take()
			w.Must(m.Unlock(w.Context()))
			if got, want := events.TakeKinds(), []redlatch.EventKind{redlatch.Retained}; !slices.Equal(got, want) {
				w.Errorf("got the events %v, want %v", got, want)
			}
			w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotHeld)
			w.WantErr(m.TryLock(w.Context()), redlatch.ErrTaken)
			wantRetainedUntil(w, end)
		}
	})
}

func TestUnlockAfterTheMinHoldReleases(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := defaultMutex(w, holdsAMinute)
		w.Must(m.Lock(w.Context()))
		time.Sleep(time.Minute)
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()
	})
}

func TestOnlyAMutexIgnoresTheMinHoldOfItsLocker(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		l := w.Locker.With(holdsAMinute).With(redlatch.WithOwner("derived"))
		m := l.NewMutex(locktest.Name)
		w.Must(m.Lock(w.Context()))
		w.Must(m.Unlock(w.Context()))
		w.WantNoKeys()

		for _, call := range []func() error{
			func() error { return l.Do(w.Context(), locktest.Name, noWork) },
			func() error { return l.Lead(w.Context(), locktest.Name, noWork) },
			func() error { return l.DoAll(w.Context(), []string{locktest.Name}, noWork) },
			func() error { return mustHold(w, l, locktest.Name).Release() },
		} {
			w.Must(call())
			wantRetainedUntil(w, time.Now().Add(time.Minute))
		}
	})
}

func TestUnlockKeepsTheMinHoldAfterItsContextHasEnded(t *testing.T) {
	for _, delay := range []time.Duration{0, 300 * time.Millisecond} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			m := w.Lock(holdsAMinute)
			for _, link := range w.Faulty {
				link.Delay(delay, 0)
			}
			ctx, cancel := context.WithCancel(w.Context())
			cancel()
			if err := m.Unlock(ctx); delay > 0 {
				w.WantErr(err, redlatch.ErrNotRetained, context.Canceled)
			} else {
				w.Must(err)
			}
			time.Sleep(59 * time.Second)
			wantTaken(w)
		})
	}
}

// A deferred Unlock often follows an explicit one.
func TestRepeatedUnlockDoesNotCutTheMinHoldShort(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		m := w.Lock(holdsAMinute)
		end := time.Now().Add(time.Minute)
		for _, link := range w.Faulty {
			link.Refuse(locktest.ErrDown)
		}
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotRetained)
		for _, link := range w.Faulty {
			link.Refuse(nil)
		}
		w.WantErr(m.Unlock(w.Context()), redlatch.ErrNotHeld)
		time.Sleep(time.Until(end) - time.Second)
		wantTaken(w)
	})
}

func TestUnlockDoesNotKeepALostLock(t *testing.T) {
	for name, test := range map[string]struct {
		nodes int
		lose  func(*locktest.World)
	}{
		"expired":       {1, func(*locktest.World) { time.Sleep(locktest.Expiry) }},
		"evicted":       {1, func(w *locktest.World) { w.Evict(0) }},
		"on a minority": {3, func(w *locktest.World) { w.Evict(0, 1) }},
		"with a stand-in": {1, func(w *locktest.World) {
			w.LoseData(w.Nodes)
			time.Sleep(2 * time.Second)
			if len(w.Nodes[0].Keys()) == 0 {
				w.Fatal("got no stand-in")
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, test.nodes, func(w *locktest.World) {
				var events locktest.Recorder
				m := w.Lock(holdsAMinute, redlatch.WithHooks(events.Hook))
				test.lose(w)
				w.WantErr(m.Unlock(w.Context()), redlatch.ErrLost)
				w.WantNoKeys()
				wantLosses(w, &events, 1)
			})
		})
	}
}

func TestUnlockKeepsOnlyItsOwnPermit(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		two := redlatch.WithPermits(2)
		for range 2 {
			m := w.NewMutex(two, holdsAMinute)
			w.Must(m.TryLock(w.Context()))
			w.Must(m.Unlock(w.Context()))
		}
		time.Sleep(time.Minute - time.Millisecond)
		w.WantErr(w.NewMutex(two).TryLock(w.Context()), redlatch.ErrTaken)
		time.Sleep(time.Millisecond)
		w.Must(w.NewMutex(two).TryLock(w.Context()))
	})
}

func TestMinHoldOfAGivenLockCountsFromTheHandOver(t *testing.T) {
	for _, extends := range []bool{false, true} {
		locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
			value := w.Lock().Value()
			time.Sleep(time.Second)
			m := w.NewProcess().NewMutex(locktest.Name, redlatch.WithValue(value), holdsAMinute)
			end := time.Now().Add(time.Minute)
			time.Sleep(time.Second)
			if extends {
				w.Must(m.Extend(w.Context()))
			}
			w.Must(m.Unlock(w.Context()))
			wantRetainedUntil(w, end)
		})
	}
}

// The hold of these calls depends on the success of their work, which an Unlock gives up.
func TestUnlockThroughFromContextReleasesDespiteTheMinHold(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		gaveUp := errors.New("the work has given up")
		giveUp := func(ctx context.Context) error {
			w.Must(redlatch.FromContext(ctx).Unlock(ctx))
			w.WantNoKeys()
			return gaveUp
		}
		w.WantErr(w.Locker.Do(w.Context(), locktest.Name, giveUp, holdsAMinute), gaveUp)
		w.WantErr(w.Locker.DoAll(w.Context(), []string{locktest.Name}, giveUp, holdsAMinute), gaveUp)
		_, err := w.Locker.Once(w.Context(), locktest.Name, time.Minute, giveUp)
		w.WantErr(err, gaveUp)

		held := mustHold(w, w.Locker, locktest.Name, holdsAMinute)
		giveUp(held.Context())
		w.WantErr(held.Release(), redlatch.ErrNotRetained)
	})
}

func TestMinHoldWithoutAUnit(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		noUnit := redlatch.WithMinHold(300)
		l := w.Locker.With(noUnit)
		w.WantErr(l.Do(w.Context(), locktest.Name, noWork), redlatch.ErrConfig)
		w.WantErr(l.NewMutex(locktest.Name).Lock(w.Context()), redlatch.ErrConfig)
		if err := l.Check(w.Context()).Err(); err == nil || !strings.Contains(err.Error(), "the minimum hold is 300ns") {
			w.Errorf("Check: got %v, want an error that names the hold", err)
		}
		_, err := w.Locker.Once(w.Context(), locktest.Name, 300, noWork)
		w.WantErr(err, redlatch.ErrConfig)
		if want := "the duration of Once is 300ns"; !strings.Contains(err.Error(), want) {
			w.Errorf("got %q, want %q in it", err, want)
		}

		value := w.Lock().Value()
		w.WantErr(w.NewMutex(redlatch.WithValue(value), noUnit).Unlock(w.Context()), redlatch.ErrConfig)
		w.WantKeys(value)
	})
}
