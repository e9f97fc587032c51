package sim

import (
	"context"
	"math"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/private"
)

// A modelLock is a lock that a modelClient has acquired with Hold, or with the drop-in.
type modelLock interface {
	Fence() uint64
	Release() error
	extend() error
	valid() bool // the client may still work under the lock
}

// hold acquires the lock with Hold, and sets c.held.
func (c *modelClient) hold(ctx context.Context, options []redlatch.Option) {
	if held, err := c.locker.Hold(ctx, lockNames[0], options...); err == nil {
		c.held = renewedLock{held}
	}
}

type renewedLock struct{ *redlatch.Held }

func (l renewedLock) valid() bool { return l.Context().Err() == nil }

func (l renewedLock) extend() error {
	ctx := context.WithoutCancel(l.Context()) // so that the call still waits for its answer after the release
	return redlatch.FromContext(ctx).Extend(ctx)
}

// dropIn returns an option that gives a Mutex the settings of the drop-in, and those options of redsync that the world needs.
func (s *modelReplay) dropIn(recurs bool) redlatch.Option {
	settings := dropin.Defaults()
	settings.Tries = math.MaxInt
	settings.SetNXOnExtend = s.SetNXOnExtend
	if recurs {
		settings.Generate = func() (string, error) { return "value", nil }
	}
	return func(m private.Mutex) { m.Terms().Redsync = settings }
}

// lockWithDropIn acquires the lock with Lock, and sets c.held.
func (c *modelClient) lockWithDropIn(ctx context.Context, options []redlatch.Option) {
	m := c.locker.NewMutex(lockNames[0], options...)
	if err := m.Lock(ctx); err == nil {
		c.held = dropInLock{m, c}
	}
}

type dropInLock struct {
	*redlatch.Mutex
	client *modelClient
}

func (l dropInLock) Release() error { return l.Unlock(context.Background()) }
func (l dropInLock) extend() error  { return l.Extend(context.Background()) }
func (l dropInLock) valid() bool    { return l.client.Left(l.Until()) > 0 }
