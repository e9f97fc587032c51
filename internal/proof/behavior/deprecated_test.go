//lint:file-ignore SA1019 These are the tests of the deprecated API.

package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

// wantDeprecated checks that err matches the given deprecated errors, and no other deprecated error.
func wantDeprecated(w *locktest.World, err error, want ...error) {
	w.Helper()
	w.WantErr(err, want...)
	for _, other := range []error{
		redlatch.ErrFailed, redlatch.ErrExtendFailed, redlatch.ErrUnlockFailed,
		redlatch.ErrLockAlreadyExpired, redlatch.ErrNotLocked,
	} {
		if errors.Is(err, other) && !slices.Contains(want, other) {
			w.Errorf("got %q, which must not match %q", err, other)
		}
	}
}

// errorOf calls a method with two results, checks that the results agree, and returns the error.
func errorOf(w *locktest.World, method func(context.Context) (bool, error)) error {
	w.Helper()
	ok, err := method(w.Context())
	if ok != (err == nil) {
		w.Errorf("got %v with the error %v", ok, err)
	}
	return err
}

func TestDeprecatedMethods(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.NewMutex()
		w.Must(m.LockContext(w.Context()))
		synctest.Wait()
		w.WantDuration(0, func() {
			wantDeprecated(w, w.NewMutex().TryLockContext(w.Context()), redlatch.ErrFailed, redlatch.ErrTaken)
		})
		time.Sleep(time.Second)
		if ok, err := m.Valid(); !ok || err != nil || time.Until(m.Until()) != locktest.Validity-time.Second {
			w.Errorf("Valid: got %v, %v and %v left", ok, err, time.Until(m.Until()))
		}
		w.Must(errorOf(w, m.ExtendContext))
		if got := time.Until(m.Until()); got != locktest.Validity {
			w.Errorf("got %v left, want %v", got, locktest.Validity)
		}
		w.Must(errorOf(w, m.UnlockContext))
		w.WantNoKeys()
	})
}

func TestDeprecatedErrors(t *testing.T) {
	expired := []error{redlatch.ErrLockAlreadyExpired}
	for name, c := range map[string]struct {
		fault func(*locktest.World, *redlatch.Mutex)
		want  []error
	}{
		"expired": {func(*locktest.World, *redlatch.Mutex) { time.Sleep(locktest.Expiry) }, expired},
		"deleted": {func(w *locktest.World, _ *redlatch.Mutex) { w.LoseData(w.Nodes) }, expired},
		"taken":   {func(w *locktest.World, _ *redlatch.Mutex) { w.LoseData(w.Nodes); w.Take(w.All()...) }, nil},
		"hung":    {func(w *locktest.World, _ *redlatch.Mutex) { w.Faulty[0].Hang() }, []error{pool.ErrNoAnswer}},
		"no lock": {
			func(_ *locktest.World, m *redlatch.Mutex) { redlatch.WithValue("").Apply(m) },
			[]error{redlatch.ErrNotLocked},
		},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.RunEach(t, []int{1, 2}, func(w *locktest.World) {
				m := w.Lock()
				c.fault(w, m)
				wantDeprecated(w, errorOf(w, m.ValidContext), c.want...)
				wantDeprecated(w, errorOf(w, m.ExtendContext), append(c.want, redlatch.ErrExtendFailed)...)
				wantDeprecated(w, errorOf(w, m.UnlockContext), append(c.want, redlatch.ErrUnlockFailed)...)
			})
		})
	}
}

func TestDeprecatedNodeErrors(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		refused := errors.New("refused")
		w.Take(1)
		w.Faulty[2].Refuse(refused)
		err := w.NewMutex().TryLock(w.Context())
		var taken *redlatch.ErrNodeTaken
		if !errors.As(err, &taken) || taken.Error() != "node #1: lock already taken" {
			w.Fatalf("got %v in %q", taken, err)
		}
		var failed *redlatch.RedisError
		if !errors.As(err, &failed) || failed.Error() != "node #2: refused" || !errors.Is(failed, refused) {
			w.Fatalf("got %v in %q", failed, err)
		}
		for _, err := range []error{err, errors.Join(taken, failed)} {
			var a redlatch.ErrNodeTaken
			var b redlatch.RedisError
			if !errors.As(err, &a) || !errors.As(err, &b) || a != *taken || b != *failed {
				w.Errorf("got the values %v and %v in %q", a, b, err)
			}
		}
	})
}

// Programs treat a RedisError as an outage, so a lock that is merely gone or taken must not look like one.
func TestDeprecatedNodeErrorsNeedAFailure(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m := w.Lock()
		w.LoseData(w.Nodes)
		gone := m.Extend(w.Context())
		w.Take(0)
		for _, err := range []error{gone, m.Extend(w.Context()), m.TryLock(w.Context())} {
			if err == nil || errors.As(err, new(*redlatch.RedisError)) || errors.As(err, new(*redlatch.ErrNodeTaken)) {
				w.Errorf("got %v, want an error that blames no node", err)
			}
		}
	})
}

func TestDeprecatedErrorsOfRenewals(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		lose := func(fault func()) error {
			return w.Locker.Do(w.Context(), locktest.Name, func(ctx context.Context) error {
				fault()
				<-ctx.Done()
				w.WantEnded(ctx, redlatch.ErrLost, redlatch.ErrExtendFailed)
				return nil
			})
		}
		wantDeprecated(w, lose(w.Nodes[0].Clear), redlatch.ErrExtendFailed, redlatch.ErrLockAlreadyExpired)
		wantDeprecated(w, lose(w.Faulty[0].Hang), redlatch.ErrExtendFailed)
	})
}

func TestDeprecatedLimitsOfWaiting(t *testing.T) {
	type options = []redlatch.Option
	const s, deadline = time.Second, 90 * time.Second
	growing := redlatch.WithRetryDelayFunc(func(tries int) time.Duration { return time.Duration(tries) * s })
	for _, c := range []struct {
		options options
		after   time.Duration
	}{
		{nil, 31 * s},
		{options{redlatch.WithTries(1)}, 0},
		{options{redlatch.WithTries(4), growing}, 6 * s},
		{options{redlatch.WithTries(redlatch.Forever)}, deadline},
		{options{redlatch.WithNoWait()}, 0},
		{options{redlatch.WithMaxWait(time.Minute)}, time.Minute},
		{options{redlatch.WithMaxWait(time.Minute), redlatch.WithTries(3)}, 2 * s},
		{options{redlatch.WithMaxWait(2 * s), redlatch.WithTries(9)}, 2 * s},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Take(0)
			m := w.Locker.With(redlatch.WithRetryDelay(s)).NewMutex(locktest.Name, c.options...)
			fails := func(after time.Duration, call func(context.Context) error) {
				w.Helper()
				ctx, cancel := context.WithTimeout(w.Context(), deadline)
				defer cancel()
				w.WantDuration(after, func() { wantDeprecated(w, call(ctx), redlatch.ErrFailed) })
			}
			fails(c.after, m.Lock)
			fails(c.after, m.LockContext)
			fails(c.after, func(ctx context.Context) error { return m.Do(ctx, context.Cause) })
		})
	}
}

func TestDeprecatedTriesDoNotChangeTryLock(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Lock(redlatch.WithOwner("web-1"))
		got, want := w.NewMutex(redlatch.WithTries(5)).TryLock(w.Context()), w.NewMutex().TryLock(w.Context())
		if got.Error() != want.Error() {
			w.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestDeprecatedLockContextGivesUpByDefault(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Lock(redlatch.WithExpiry(time.Minute))
		if err := w.NewMutex().LockContext(w.Context()); !errors.Is(err, redlatch.ErrTaken) {
			w.Errorf("LockContext: got %v, want ErrTaken", err)
		}
		w.Must(w.NewMutex().Lock(w.Context())) // waits until the lock expires
	})
}

// A delay function for 0.1.0 can rely on the default number of tries.
func TestDeprecatedDelayLimitsTheTriesOfDo(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.Lock()
		last := 0
		delay := redlatch.WithRetryDelayFunc(func(tries int) time.Duration { last = tries; return time.Millisecond })
		err := w.Locker.Do(w.Context(), locktest.Name, func(context.Context) error { return nil }, delay)
		if !errors.Is(err, redlatch.ErrTaken) || last != 31 {
			w.Errorf("got %v after %d delays, want ErrTaken after 31", err, last)
		}
	})
}

func TestDeprecatedDoOnASharedMutex(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.NewMutex(redlatch.WithTries(redlatch.Forever))
		var holders atomic.Int32
		work := func(ctx context.Context) error {
			defer holders.Add(-1)
			if holders.Add(1) != 1 || redlatch.FromContext(ctx) != m {
				w.Error("two holders, or the context of another Mutex")
			}
			time.Sleep(2 * locktest.Expiry)
			return context.Cause(ctx)
		}
		var calls sync.WaitGroup
		for range 3 {
			calls.Go(func() { w.Must(m.Do(w.Context(), work)) })
		}
		calls.Wait()
		w.WantNoKeys()
	})
}

func TestDeprecatedDoResults(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		m, own := w.NewMutex(), errors.New("own")
		w.WantErr(m.Do(w.Context(), nil), redlatch.ErrConfig)
		if err := m.Do(w.Context(), func(context.Context) error { return own }); err != own {
			w.Errorf("got %v, want %v", err, own)
		}
		err := m.Do(w.Context(), func(context.Context) error { w.Faulty[0].Hang(); return nil })
		wantDeprecated(w, err, redlatch.ErrUnlockFailed, redlatch.ErrNotReleased)
	})
}

func TestDeprecatedDoReleasesAfterAPanic(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		defer func() {
			if got := recover(); got != "own" {
				w.Errorf("got the panic %v", got)
			}
			w.WantNoKeys()
		}()
		w.NewMutex(redlatch.WithMinHold(time.Minute)).Do(w.Context(), func(context.Context) error { panic("own") })
	})
}

func TestDeprecatedDoDelaysClose(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		go w.NewMutex().Do(w.Context(), func(context.Context) error { time.Sleep(time.Minute); return nil })
		synctest.Wait()
		w.WantDuration(time.Minute, func() { w.Must(w.Locker.Close(w.Context())) })
	})
}

func TestDeprecatedOptionsAreValidated(t *testing.T) {
	for _, c := range []struct{ invalid, valid redlatch.OptionFunc }{
		{redlatch.WithTries(0), redlatch.WithTries(1)},
		{redlatch.WithTries(-1), redlatch.WithTries(2)},
		{redlatch.WithRetryDelayFunc(nil), redlatch.WithRetryDelay(0)},
		{redlatch.WithTimeoutFactor(0), redlatch.WithTimeoutFactor(0.01)},
		{redlatch.WithTimeoutFactor(1.1), redlatch.WithTimeoutFactor(1)},
		{redlatch.WithTimeoutFactor(math.NaN()), redlatch.WithTimeoutFactor(1)},
		{redlatch.WithGenValueFunc(nil), redlatch.WithGenValueFunc(func() (string, error) { return "v", nil })},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := w.Locker.With(c.invalid).NewMutex(locktest.Name, redlatch.WithValue("old"))
			wantDeprecated(w, m.LockContext(w.Context()), redlatch.ErrFailed, redlatch.ErrConfig)
			wantDeprecated(w, errorOf(w, m.ValidContext), redlatch.ErrConfig)
			if sent := w.TakeSent(0); len(sent) != 0 {
				w.Errorf("sent %v, want nothing", sent)
			}
			c.valid.Apply(m)
			w.Must(m.LockContext(w.Context()))
		})
	}
}

func TestDeprecatedTimeoutFactor(t *testing.T) {
	factor, fixed := redlatch.WithTimeoutFactor(0.25), redlatch.WithNodeTimeout(time.Second)
	for want, options := range map[time.Duration][]redlatch.Option{
		2 * time.Second: {fixed, factor},
		time.Second:     {factor, fixed},
		5 * time.Second: {factor, redlatch.WithExpiry(20 * time.Second)},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			m := w.Lock(options...)
			w.Faulty[0].Hang()
			w.WantDuration(want, func() { w.WantErr(m.Extend(w.Context()), pool.ErrNoAnswer) })
		})
	}
}

// Unlike in the drop-in replacement for redsync, generated values are unique, so their clients use the wait queue.
func TestDeprecatedValuesJoinTheQueue(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		var count atomic.Int32
		numbered := redlatch.WithGenValueFunc(func() (string, error) { return fmt.Sprint("v", count.Add(1)), nil })
		first := w.Lock(numbered)
		w.WantKeys("v1")
		time.AfterFunc(time.Second, func() { w.Must(first.Unlock(w.Context())) })
		w.WantDuration(time.Second, func() { w.Lock(numbered, redlatch.WithRetryDelay(time.Hour)) })
	})
}

func TestDeprecatedSetNXOnExtend(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		m := w.Lock(redlatch.WithSetNXOnExtend())
		w.LoseData(w.Nodes)
		w.Must(errorOf(w, m.ExtendContext))
		w.WantKeys(m.Value())
		time.Sleep(locktest.Expiry)
		w.WantErr(errorOf(w, m.ExtendContext), redlatch.ErrLockAlreadyExpired)
		w.WantNoKeys()
	})
}

// The requests of one call run concurrently, so the nodes cannot observe which request began first.
func TestDeprecatedShufflePools(t *testing.T) {
	m := redlatch.New().NewMutex(locktest.Name, redlatch.WithFailFast(true))
	for _, want := range []bool{true, false} {
		redlatch.WithShufflePools(want).Apply(m)
		if got := dropin.Of(m).Settings.Shuffle; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestDeprecatedEvents(t *testing.T) {
	if got := redlatch.HandedOver.String(); got != "handed over" {
		t.Errorf("got %q, want handed over", got)
	}
	locktest.Run(t, 1, func(w *locktest.World) {
		var recorder locktest.Recorder
		m := w.NewMutex(redlatch.WithHooks(recorder.Hook, func(_ context.Context, e redlatch.Event) {
			if e.Hold != e.HoldID || e.Kind == redlatch.Waiting && !errors.Is(e.Err, redlatch.ErrFailed) {
				w.Errorf("got %+v", e)
			}
		}))
		w.Faulty[0].Refuse(errors.New("refused"))
		w.WantErr(m.LockContext(w.Context()))
		w.Faulty[0].Refuse(nil)
		w.Must(m.LockContext(w.Context()))
		want := []redlatch.EventKind{
			redlatch.NodeFailed, redlatch.Waiting, redlatch.Refused, redlatch.NodeBack, redlatch.Acquired,
		}
		if got := recorder.TakeKinds(); !slices.Equal(got, want) {
			w.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestDeprecatedRelations(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		all := []pool.Pool{w.Nodes[0], w.Nodes[1], w.Nodes[2]}
		three := redlatch.New(all...)
		w.Must(three.Do(w.Context(), locktest.Name, context.Cause))
		synctest.Wait()
		for want, report := range map[redlatch.Relation]redlatch.Report{
			redlatch.RelationSame:      three.Check(w.Context()),
			redlatch.RelationNeighbour: redlatch.NewJoint(all[:1], all).Check(w.Context()),
			redlatch.RelationForeign:   redlatch.New(all[0]).Check(w.Context()),
		} {
			if !slices.ContainsFunc(report.Others, func(c redlatch.Configuration) bool { return c.Is == want }) {
				w.Errorf("got %+v, want a configuration that is %s", report.Others, want)
			}
		}
	})
}
