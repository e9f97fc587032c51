package peer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// errNotExtended is the cause with which extendOrStop cancels the work.
var errNotExtended = errors.New("the lock was not extended")

// extendOrStop calls fn, and extends the lock after each interval. If an extension fails, it cancels the context of fn.
// It returns when fn has returned. [Until] works with the context of fn.
func extendOrStop(ctx context.Context, m mutex, interval time.Duration, fn func(context.Context) error) error {
	var valid copiedValidity
	valid.copyFrom(m)
	ctx = context.WithValue(ctx, validityKey{}, &valid)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	done := make(chan error)
	go func() { done <- fn(ctx) }()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
		}
		if ok, err := m.Extend(); !ok {
			cancel(errNotExtended)
			return errors.Join(<-done, fmt.Errorf("%w: %v", errNotExtended, err))
		}
		valid.copyFrom(m)
	}
}

// A copiedValidity can be read during an extension, which a mutex of redsync does not allow.
type copiedValidity struct{ until atomic.Pointer[time.Time] }

func (v *copiedValidity) Until() time.Time { return *v.until.Load() }

func (v *copiedValidity) copyFrom(m mutex) { v.until.Store(new(m.Until())) }
