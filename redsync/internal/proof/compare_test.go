package proof_test

//lint:file-ignore SA1019 Valid is deprecated as in redsync, and must keep working.

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/redsync"
)

// situations returns the errors that programs need to tell apart, keyed by the situation that caused each one.
func (w *world) situations() map[string]error {
	clear := func() {
		synctest.Wait()
		for _, node := range w.nodes {
			node.Clear()
		}
	}
	second := func(_ bool, err error) error { return err }
	errs := make(map[string]error)

	w.take(w.all()...)
	errs["Lock: taken"] = w.rs.NewMutex(name).Lock()
	errs["TryLock: taken"] = w.rs.NewMutex(name).TryLock()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	errs["Lock: context ended"] = w.rs.NewMutex(name).LockContext(ctx)

	clear()
	m := w.lock()
	clear()
	errs["Extend: expired"] = second(m.Extend())
	errs["Unlock: expired"] = second(m.Unlock())

	m = w.lock()
	clear()
	w.take(w.all()...)
	errs["Extend: taken"] = second(m.Extend())
	errs["Unlock: taken"] = second(m.Unlock())

	clear()
	m = w.lock()
	time.Sleep(expiry)
	errs["Extend: too late"] = second(m.Extend())
	errs["Unlock: too late"] = second(m.Unlock())
	errs["Extend: unlocked"] = second(m.Extend())

	for _, faulty := range w.faulty {
		faulty.Refuse(errors.New("connection refused"))
	}
	errs["Lock: servers down"] = w.rs.NewMutex(name).Lock()
	return errs
}

// This test lists the ways in which open-source programs check the errors of redsync 4.5 to 4.18. Each comparison must
// be true in the listed situations, and false in all others.
func TestHowProgramsCompareErrors(t *testing.T) {
	taken := []string{"Lock: taken", "TryLock: taken"}
	lost := []string{"Extend: expired", "Extend: taken", "Extend: too late", "Extend: unlocked"}
	for _, test := range []struct {
		comparison string
		is         func(error) bool
		want       []string
	}{
		{"errors.Is(err, ErrFailed)", func(err error) bool { return errors.Is(err, redsync.ErrFailed) },
			append([]string{"Lock: context ended"}, taken...)},
		{"err == ErrFailed", func(err error) bool { return err == redsync.ErrFailed },
			[]string{"Lock: context ended"}},
		{"errors.As(err, &taken)", func(err error) bool { var taken *redsync.ErrTaken; return errors.As(err, &taken) },
			slices.Concat(taken, lost, []string{"Unlock: taken"})},
		{"err.(*ErrTaken)", func(err error) bool { _, ok := err.(*redsync.ErrTaken); return ok },
			slices.Concat(taken, lost, []string{"Unlock: taken"})},
		{"switch err.(type) { case *ErrTaken, *ErrNodeTaken: }", func(err error) bool {
			switch err.(type) {
			case *redsync.ErrTaken, *redsync.ErrNodeTaken:
				return true
			}
			return false
		}, slices.Concat(taken, lost, []string{"Unlock: taken"})},
		{"errors.Is(err, ErrLockAlreadyExpired)", func(err error) bool { return errors.Is(err, redsync.ErrLockAlreadyExpired) },
			[]string{"Extend: expired", "Extend: too late", "Extend: unlocked", "Unlock: expired", "Unlock: too late"}},
		{"errors.Is(err, ErrExtendFailed)", func(err error) bool { return errors.Is(err, redsync.ErrExtendFailed) },
			nil},
		{"errors.As(err, &failure)", func(err error) bool { var failure *redsync.RedisError; return errors.As(err, &failure) },
			[]string{"Lock: servers down"}},
		{"errors.Is(err, context.DeadlineExceeded)", func(err error) bool { return errors.Is(err, context.DeadlineExceeded) },
			[]string{"Lock: context ended"}},
	} {
		for _, n := range []int{1, 3} {
			inWorld(t, n, func(w *world) {
				for situation, err := range w.situations() {
					if err == nil {
						t.Errorf("N=%d, %s: got no error, want one", n, situation)
					}
					if got := test.is(err); got != slices.Contains(test.want, situation) {
						t.Errorf("N=%d, %s: %s is %v for the error %v", n, situation, test.comparison, got, err)
					}
				}
			})
		}
	}
}

// With WithSetNXOnExtend, Extend acquires an expired lock again, unless another client holds it.
func TestExtendAcquiresAnExpiredLock(t *testing.T) {
	for _, n := range []int{1, 3} {
		inWorld(t, n, func(w *world) {
			m := w.lock(redsync.WithSetNXOnExtend())
			// After the first of these delays, the client considers the lock expired, but the keys still exist.
			for _, late := range []time.Duration{expiry - expiry/200, expiry, time.Minute} {
				time.Sleep(late)
				start := time.Now()
				w.wantTrue(m.Extend())
				if got, want := m.Until().Sub(start), expiry-expiry/100; got != want {
					w.Errorf("N=%d: after %v, the lock is valid for %v, want %v", n, late, got, want)
				}
				w.wantTrue(m.Valid())
			}

			synctest.Wait()
			for _, node := range w.nodes { // after a restart, the holder would try to set a stand-in
				node.Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: name, Value: m.Value()})
			}
			w.take(w.all()...)
			w.faulty[0].ClearRequests()
			if ok, err := m.Extend(); ok || errors.Is(err, redsync.ErrLockAlreadyExpired) {
				w.Errorf("N=%d: got %v, %v for a lost lock that another client has acquired, want ErrTaken", n, ok, err)
			}
			for _, req := range w.faulty[0].Requests() {
				if req.Op == protocol.Acquire {
					w.Errorf("N=%d: Extend has sent an acquire for a lock that had not expired", n)
				}
			}

			time.Sleep(expiry)
			ok, err := m.Extend()
			if taken := new(redsync.ErrTaken); ok || !errors.As(err, &taken) {
				w.Errorf("N=%d: got %v, %v for a lock that another client holds, want ErrTaken", n, ok, err)
			}
			time.Sleep(time.Minute)
			w.wantTrue(m.Extend())

			w.wantTrue(m.Unlock())
			if ok, err := m.Extend(); ok || !errors.Is(err, redlatch.ErrNotHeld) {
				w.Errorf("N=%d: got %v, %v for a lock that was unlocked, want ErrNotHeld", n, ok, err)
			}
		})
	}
}

// If Unlock is called while Extend is reacquiring an expired lock, the lock is free after both calls.
func TestUnlockWhileExtendAcquires(t *testing.T) {
	for _, after := range []time.Duration{0, 5, 15, 25, 35, 45} {
		inWorld(t, 1, func(w *world) {
			m := w.lock(redsync.WithSetNXOnExtend())
			time.Sleep(expiry)
			w.faulty[0].Delay(5*time.Millisecond, 5*time.Millisecond)
			time.AfterFunc(after*time.Millisecond, func() { m.Unlock() })
			m.Extend()
			time.Sleep(time.Second)
			if value := w.nodes[0].Keys()[name]; value != "" {
				w.Errorf("Unlock after %v ms: the node has the key %q, want none", int64(after), value)
			}
		})
	}
}
