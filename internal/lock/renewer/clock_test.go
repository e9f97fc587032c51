package renewer_test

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
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/readings"
)

// A suspendable is a machine whose wall clock can be set. Tests set it forward to simulate a suspended machine: during
// a real suspension, the wall clock advances while the monotonic clock stands still.
type suspendable struct {
	start time.Time // in synctest's virtual time
	ahead atomic.Int64
}

var _ machine.Machine = (*suspendable)(nil)

func (s *suspendable) N(n time.Duration) time.Duration { return n / 2 }

func (s *suspendable) Bytes() owner.Bytes { return owner.NewBytes() }

func (s *suspendable) Now() time.Time {
	now := origin.Add(time.Since(s.start))
	return readings.With(now, now.Add(time.Duration(s.ahead.Load())))
}

func (s *suspendable) Left(t time.Time) time.Duration {
	now := s.Now()
	return min(t.Sub(now), t.Round(0).Sub(now.Round(0)))
}

// set moves the wall clock forward, or back if the duration is negative.
func (s *suspendable) set(by time.Duration) { s.ahead.Add(int64(by)) }

var origin = time.Now() // has a monotonic reading, unlike the times in a synctest bubble

// The shifted type is a machine whose clocks are ahead of the real clocks by a fixed duration.
type shifted time.Duration

var _ machine.Machine = shifted(0)

func (s shifted) Now() time.Time                  { return time.Now().Add(time.Duration(s)) }
func (s shifted) Left(t time.Time) time.Duration  { return t.Sub(s.Now()) }
func (s shifted) Bytes() owner.Bytes              { return owner.NewBytes() }
func (s shifted) N(n time.Duration) time.Duration { return n / 2 }

// within checks that f takes at most the given time.
func within(w *locktest.World, most time.Duration, f func()) {
	w.Helper()
	start := time.Now()
	f()
	if got := time.Since(start); got > most {
		w.Errorf("the function took %v, want at most %v", got, most)
	}
}

// A lock expires as soon as either the monotonic clock or the wall clock reaches its deadline. Both clocks are needed,
// because the monotonic clock does not run while the machine is suspended, and the wall clock can be set back.
func TestLockExpiresByEitherClock(t *testing.T) {
	const valid = locktest.Validity
	for _, test := range []struct {
		monotonic, wall time.Duration // since the lock was acquired
		expired         bool
	}{
		{valid - 1, valid - 1, false},
		{valid, valid - 1, true},
		{valid - 1, valid, true},
		{valid, valid, true},
		{valid, -time.Hour, true},
		{valid - 1, -time.Hour, false},
		{0, valid, true},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			s := &suspendable{start: time.Now()}
			m := w.Lock(locktest.OnMachine(s))
			time.Sleep(test.monotonic)
			s.set(test.wall - test.monotonic)
			if err := m.Extend(w.Context()); errors.Is(err, redlatch.ErrLost) != test.expired || !test.expired && err != nil {
				w.Errorf("after %v by the monotonic clock and %v by the wall clock: Extend returns %v", test.monotonic, test.wall, err)
			}
		})
	}
}

// A lock expires while the machine is suspended. When the machine resumes, the Err method of the context returns an
// error at once. The Done channel is closed within 100 ms.
func TestLockExpiresDuringSuspension(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		for _, asks := range []bool{false, true} {
			s := &suspendable{start: time.Now()}
			awake := make(chan struct{})
			var group sync.WaitGroup
			for i := range 5 {
				group.Go(func() {
					err := w.Locker.Do(context.Background(), fmt.Sprint(locktest.Name, i), func(ctx context.Context) error {
						<-awake
						if !asks {
							within(w, 100*time.Millisecond, func() { <-ctx.Done() })
						}
						w.WantEnded(ctx, redlatch.ErrLost)
						return nil
					}, locktest.OnMachine(s))
					w.WantErr(err, redlatch.ErrLost)
				})
			}
			time.Sleep(10 * (locktest.Expiry / 3))
			synctest.Wait() // the locks have just been renewed
			s.set(locktest.Validity - 1)
			time.Sleep(time.Nanosecond)
			close(awake)
			group.Wait()
		}
	})
}

// Do returns ErrLost if the lock has expired during a suspension, even if the function has not checked its context.
func TestDoReturnsAfterSuspension(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		s := &suspendable{start: time.Now()}
		for _, lost := range []bool{false, true} {
			err := w.Locker.Do(context.Background(), locktest.Name, func(context.Context) error {
				s.set(locktest.Validity - 1)
				if lost {
					s.set(1)
				}
				return nil
			}, locktest.OnMachine(s))
			if errors.Is(err, redlatch.ErrLost) != lost || !lost && err != nil {
				t.Errorf("got %v", err)
			}
			w.WantNoKeys()
		}
		w.WantErr(w.Locker.Do(context.Background(), locktest.Name, func(context.Context) error {
			s.set(time.Second)
			return nil
		}, locktest.OnMachine(s), redlatch.WithMaxHold(time.Second)), redlatch.ErrMaxHold)
	})
}

// A client keeps its lock if the wall clock is set back or runs slightly fast. It also keeps the lock if the wall clock
// is set forward to a time before the lock expires.
func TestClockIsSet(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		s := &suspendable{start: time.Now()}
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			for _, by := range []time.Duration{-time.Hour, locktest.Expiry / 2, -time.Minute, 3 * time.Second, time.Millisecond} {
				s.set(by)
				for range 100 {
					s.set(100 * time.Microsecond)
					time.Sleep(100 * time.Millisecond)
					w.WantHeld(ctx)
				}
			}
			return nil
		}, locktest.OnMachine(s)))
	})
}

// If the wall clock runs fast, the lock is renewed more often.
func TestClockIsFast(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		s := &suspendable{start: time.Now()}
		w.Must(w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			w.TakeSent(0)
			for range 600 {
				time.Sleep(100 * time.Millisecond)
				s.set(100*time.Millisecond - time.Microsecond) // the clock runs nearly twice as fast
			}
			if sent := len(w.TakeSent(0)); sent < 38 {
				t.Errorf("the lock was renewed %d times, want at least 38", sent)
			}
			w.WantHeld(ctx)
			return nil
		}, locktest.OnMachine(s)))
	})
}

// A wall clock that runs slightly fast gradually gets far ahead of the monotonic clock. Do still notices in time that
// the lock has expired, even if no renewal is due.
func TestClockIsSlightlyFast(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		s := &suspendable{start: time.Now()}
		lost := make(chan struct{})
		hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Lost {
				close(lost)
			}
		})
		err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			until := redlatch.FromContext(ctx).Until()
			for s.Left(until) > 0 { // no renewal is due, so only the clocks can reveal the loss
				time.Sleep(100 * time.Millisecond)
				s.set(900 * time.Microsecond)
			}
			within(w, 200*time.Millisecond, func() { <-lost })
			return nil
		}, locktest.OnMachine(s), hook, redlatch.WithExpiry(10*time.Minute), redlatch.WithMaxHold(time.Second))
		w.WantErr(err, redlatch.ErrMaxHold, redlatch.ErrLost)
	})
}

// Changing the clock of one machine does not affect the locks of other machines.
func TestLocksOfTwoMachines(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		s := &suspendable{start: time.Now()}
		var group sync.WaitGroup
		for i, m := range []machine.Machine{s, shifted(time.Hour), machine.Real{}} {
			group.Go(func() {
				err := w.Locker.Do(context.Background(), fmt.Sprint(locktest.Name, i), func(ctx context.Context) error {
					time.Sleep(time.Minute)
					if i == 0 {
						s.set(time.Minute)
						<-ctx.Done()
					}
					time.Sleep(time.Minute)
					return ctx.Err()
				}, locktest.OnMachine(m))
				if errors.Is(err, redlatch.ErrLost) != (i == 0) {
					t.Errorf("lock %d: %v", i, err)
				}
			})
		}
		group.Wait()
	})
}

// A Renewer continues to renew a lock after other locks have been released, on the same machine or on another machine.
func TestOtherLocksEnd(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		s, other := &suspendable{start: time.Now()}, &suspendable{start: time.Now()}
		nothing := func(context.Context) error { return nil }
		err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			w.Must(w.Locker.Do(ctx, "of the same machine", nothing, locktest.OnMachine(s)))
			w.Must(w.Locker.Do(ctx, "of another machine", nothing, locktest.OnMachine(other)))
			time.Sleep(time.Minute)
			w.WantHeld(ctx)
			s.set(locktest.Validity)
			within(w, 100*time.Millisecond, func() { <-ctx.Done() })
			return nil
		}, locktest.OnMachine(s))
		w.WantErr(err, redlatch.ErrLost)
	})
}

// A lock stays taken for the whole duration given to WithMinHold, even if the wall clock is changed while the function
// passed to Do runs.
func TestMinHoldWhenTheWallClockIsSet(t *testing.T) {
	for _, by := range []time.Duration{locktest.Validity / 2, -time.Hour} {
		locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
			s := &suspendable{start: time.Now()}
			w.Must(w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error {
				s.set(by)
				return nil
			}, locktest.OnMachine(s), redlatch.WithMinHold(time.Minute)))
			time.Sleep(time.Minute - 1)
			w.WantErr(w.NewMutex().TryLock(w.Context()), redlatch.ErrTaken)
			time.Sleep(time.Nanosecond)
			w.Lock()
		})
	}
}
