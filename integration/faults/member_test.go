package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/pool"
	dropin "github.com/redlatch/redlatch/redsync"
)

const (
	// longPause is the pause of a lock with app.LongTimeout or lasting. Even a busy machine reaches the server within that time.
	longPause = 30 * time.Second

	// shortPause is the expiry, and therefore the pause, of the calls for whose end a test waits.
	shortPause = 3 * time.Second

	// newMasterPause is how long the calls that have the time wait for the holders to return to a new master.
	newMasterPause = 2 * time.Second

	// patience is the timeout of a call that can outwait longPause.
	patience = 3 * suite.Timeout

	// These are numbers of tries for the drop-in. Without a pause, fewTries would last for less than a second.
	fewTries, manyTries = 8, math.MaxInt32
)

// lasting is like app.LongTimeout, for the locks that a member keeps. With a shorter expiry, the drop-in would shorten the pauses
// of the member's other calls, so that they do not outlast these locks.
var lasting = app.WithTimeouts(time.Hour, 30*time.Second)

// withPause sets the expiry of a lock, and thereby the duration of its pause.
func withPause(d time.Duration) redlatch.Option { return app.WithTimeouts(d, d) }

// A member is a program in a fleet. It has either a locker or a redsync.
type member struct {
	name    string
	locker  *redlatch.Locker
	redsync *dropin.Redsync
}

// each runs the check for all members at the same time. An error ends the test.
func (f fleet) each(t *testing.T, check func(*member) error) {
	t.Helper()
	suite.Must(t, suite.Concurrently(len(f), func(i int) error {
		if err := check(f[i]); err != nil {
			return fmt.Errorf("%s: %w", f[i].name, err)
		}
		return nil
	}))
}

// A mutex has the calls that the two APIs have in common.
type mutex struct{ lock, tryLock, unlock func(context.Context) error }

func (m *member) mutex(name string, options ...redlatch.Option) mutex {
	if m.locker != nil {
		native := m.locker.NewMutex(name, options...)
		return mutex{native.Lock, native.TryLock, native.Unlock}
	}
	replacement := m.redsync.NewMutex(name, forDropin(options)...)
	return mutex{replacement.LockContext, replacement.TryLockContext, func(ctx context.Context) error {
		_, err := replacement.UnlockContext(ctx)
		return err
	}}
}

// patientLock returns a Lock that only its context limits.
func (m *member) patientLock(name string, options ...redlatch.Option) func(context.Context) error {
	if m.locker != nil {
		return m.mutex(name, options...).lock
	}
	return m.redsync.NewMutex(name, append(forDropin(options), dropin.WithTries(manyTries))...).LockContext
}

func forDropin(options []redlatch.Option) (converted []dropin.Option) {
	for _, option := range options {
		converted = append(converted, dropin.WithRedlatch(option))
	}
	return converted
}

var freshNames atomic.Int64

// freshName returns the name of a lock that no client has used. In a Redis Cluster, the hash tag selects the slot.
func freshName(tag string) string { return fmt.Sprint(tag, "lock ", freshNames.Add(1)) }

// reach tries free locks until a server has answered. It returns nil if the member has acquired a lock, and otherwise the error of
// the pause. A client library can need many calls to find its server again.
func (m *member) reach(tag string) error {
	ctx, cancel := context.WithTimeout(context.Background(), suite.Timeout)
	defer cancel()
	for {
		err := m.mutex(freshName(tag), lasting).tryLock(ctx)
		if err == nil || errors.Is(err, pool.ErrQuarantined) || ctx.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond) // polls, because a single try does not wait for its server
	}
}

// lockPatiently calls Lock with enough time for any pause. It returns the result, or else the error of a pause as soon as the call
// waits for one. Such a call goes on until the test ends.
func (m *member) lockPatiently(t *testing.T, name string) error {
	paused, pause := context.WithCancelCause(context.Background())
	defer pause(nil)
	hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if errors.Is(e.Err, pool.ErrQuarantined) {
			pause(e.Err)
		}
	})
	var err error
	select {
	case <-paused.Done():
	case err = <-inBackground(t, m.patientLock(name, lasting, hook)):
	}
	return cmp.Or(context.Cause(paused), err)
}

// inBackground starts a patient call, and returns the channel of its result. The call ends with the test at the latest.
func inBackground(t *testing.T, call func(context.Context) error) <-chan error {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	result, ended := make(chan error, 1), make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		defer cancel()
		result <- call(ctx)
	}()
	return result
}

// A call acquires the named lock, and then runs work.
type call func(ctx context.Context, name string, work func(context.Context) error) error

// calls returns a call for each kind of lock, and for each way to wait, that the member's API has. Only the drop-in has tries.
func (m *member) calls(pause time.Duration, tries int) map[string]call {
	if m.locker == nil {
		return map[string]call{"Lock": func(ctx context.Context, name string, work func(context.Context) error) error {
			options := []dropin.Option{dropin.WithRedlatch(withPause(pause)), dropin.WithTries(tries), dropin.WithRetryDelay(100 * time.Millisecond)}
			if err := m.redsync.NewMutex(name, options...).LockContext(ctx); err != nil {
				return err
			}
			return work(ctx)
		}}
	}
	l := m.locker.With(withPause(pause))
	do := func(options ...redlatch.Option) call {
		return func(ctx context.Context, name string, work func(context.Context) error) error {
			return l.Do(ctx, name, work, options...)
		}
	}
	return map[string]call{
		"Do":             do(),
		"WithFence":      do(redlatch.WithFence()),
		"WithCounterTTL": do(redlatch.WithFence(), redlatch.WithCounterTTL(time.Hour)),
		"WithShared":     do(redlatch.WithShared()),
		"WithPermits":    do(redlatch.WithPermits(2)),
		"WithPolling":    do(redlatch.WithPolling(200 * time.Millisecond)),
		"Lead": func(ctx context.Context, name string, work func(context.Context) error) error {
			return l.Lead(ctx, name, work)
		},
		"DoAll": func(ctx context.Context, name string, work func(context.Context) error) error {
			return l.DoAll(ctx, []string{name + " a", name + " b"}, work)
		},
	}
}

// callAll makes the calls at the same time, on free locks. Each call must acquire its lock, but not before the time valid.
func callAll(t *testing.T, calls map[string]call, tag string, valid time.Time) error {
	results := make(map[string]<-chan error)
	for kind, call := range calls {
		results[kind] = inBackground(t, func(ctx context.Context) error {
			began := make(chan time.Time, 1)
			err := call(ctx, freshName(tag), func(context.Context) error {
				select {
				case began <- time.Now():
				default: // Lead runs the work again if it has lost the lock
				}
				return nil
			})
			if len(began) == 0 { // otherwise, the error is that of a lock that a busy machine has let expire
				return fmt.Errorf("got %v, want the lock", err)
			}
			return wantNotBefore(<-began, valid)
		})
	}
	var errs []error
	for kind, result := range results {
		if err := <-result; err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", kind, err))
		}
	}
	return errors.Join(errs...)
}

// wantNotBefore returns an error if a lock was acquired while a lost lock could still be valid.
func wantNotBefore(acquired, valid time.Time) error {
	if acquired.Before(valid) {
		return fmt.Errorf("got the lock while a lost one can be valid for another %v, want a pause", valid.Sub(acquired))
	}
	return nil
}
