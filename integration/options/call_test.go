package options

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

const name = "lock:a"

var names = []string{name, "lock:b"}

// A call sets one of its fields.
type call struct {
	// renewed runs work under a lock that is renewed.
	renewed func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error

	native func(*redlatch.Mutex, context.Context) error
	dropIn func(*redsync.Mutex, context.Context) error
}

type workFunc = func(context.Context) error

// calls contains the columns of the table.
var calls = map[string]call{
	"Do": {renewed: func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error {
		return l.Do(ctx, name, work, options...)
	}},
	"Once": {renewed: func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error {
		_, err := l.Once(ctx, name, time.Second, work, options...)
		return err
	}},
	"Lead": {renewed: func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error {
		return l.Lead(ctx, name, work, options...)
	}},
	"DoAll": {renewed: func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error {
		return l.DoAll(ctx, names, work, options...)
	}},
	"Hold": {renewed: func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error {
		held, err := l.Hold(ctx, name, options...)
		if err != nil {
			return err
		}
		defer held.Release()
		return work(held.Context())
	}},
	"HoldAll": {renewed: func(ctx context.Context, l *redlatch.Locker, work workFunc, options ...redlatch.Option) error {
		held, err := l.HoldAll(ctx, names, options...)
		if err != nil {
			return err
		}
		defer held.Release()
		return work(held.Context())
	}},
	"Mutex.Lock":      {native: (*redlatch.Mutex).Lock},
	"Mutex.TryLock":   {native: (*redlatch.Mutex).TryLock},
	"drop-in Lock":    {dropIn: (*redsync.Mutex).LockContext},
	"drop-in TryLock": {dropIn: (*redsync.Mutex).TryLockContext},
}

// A link is the way to the server. Like the pool of a driver, it also serves the drop-in.
type link struct{ *protocoltest.Faulty }

func (link) Get(context.Context) (redis.Conn, error) { return nil, errors.ErrUnsupported }

// A scene is one server, on which a probe makes one kind of call.
type scene struct {
	*testing.T
	call    call
	control bool // leave out the option, to show that only the option causes the effect

	server   *memory.Node
	link     link
	common   []redlatch.Option // apply even in the control
	rejected bool              // a call has returned ErrConfig

	// These fields describe the mutex of the latest call. They are nil for a lock that is renewed.
	extend, unlock func(context.Context) error
}

// play returns the cell that the probe finds.
func play(s *scene, probe func(*scene) cell) (found cell) {
	synctest.Test(s.T, func(t *testing.T) {
		s.T = t
		s.server = memory.New()
		s.link = link{protocoltest.Wrap(s.server)}
		found = probe(s)
		s.link.Resume()
		time.Sleep(2 * time.Hour) // lets the background work end
	})
	if s.rejected {
		return rejected
	}
	return found
}

// A check runs under the lock, and reports whether it sees the effect of an option.
type check func(ctx context.Context, m *redlatch.Mutex) bool

// holds makes the call with the option, for a minute at most. It reports whether the call has acquired the lock, and effect
// has then returned true.
func (s *scene) holds(option redlatch.Option, effect check) (seen bool) {
	options := s.common
	if !s.control {
		options = append(options, option)
	}
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	err := s.run(ctx, options, func(ctx context.Context, m *redlatch.Mutex) {
		seen = effect(ctx, m)
		cancel() // so that Lead has only one term
	})
	s.rejected = s.rejected || errors.Is(err, redlatch.ErrConfig)
	return seen
}

// run acquires the lock, calls work, and releases the lock.
func (s *scene) run(ctx context.Context, options []redlatch.Option, work func(context.Context, *redlatch.Mutex)) (err error) {
	var m *redlatch.Mutex
	switch {
	case s.call.renewed != nil:
		return s.call.renewed(ctx, redlatch.New(s.link), func(ctx context.Context) error {
			work(ctx, redlatch.FromContext(ctx))
			return nil
		}, options...)
	case s.call.native != nil:
		m = redlatch.New(s.link).NewMutex(name, options...)
		s.extend, s.unlock = m.Extend, m.Unlock
		err = s.call.native(m, ctx)
	default:
		dropIn := redsync.New(s.link).NewMutex(name)
		for _, option := range options {
			redsync.WithRedlatch(option).Apply(dropIn)
		}
		m = dropIn.Redlatch()
		s.extend, s.unlock = onlyError(dropIn.ExtendContext), onlyError(dropIn.UnlockContext)
		err = s.call.dropIn(dropIn, ctx)
	}
	if err != nil {
		return err
	}
	work(ctx, m)
	return s.unlock(s.Context())
}

func onlyError(method func(context.Context) (bool, error)) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := method(ctx)
		return err
	}
}

// acquires reports whether the call acquires the lock.
func (s *scene) acquires(option redlatch.Option) bool {
	return s.holds(option, func(context.Context, *redlatch.Mutex) bool { return true })
}

// takes returns the duration of the call.
func (s *scene) takes(option redlatch.Option) time.Duration {
	start := time.Now()
	s.acquires(option)
	return time.Since(start)
}

// rival lets another client hold the lock.
func (s *scene) rival(options ...redlatch.Option) *redlatch.Held {
	held, err := redlatch.New(s.server).Hold(s.Context(), name, options...)
	if err != nil {
		s.Fatal(err)
	}
	return held
}
