package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch"
)

// DoEvenIfDown runs the work at most once: under the lock, or without the lock while Redis is down. A second holder must
// not harm the work. If the work has run, DoEvenIfDown returns its result, and otherwise the error of Do.
func DoEvenIfDown(ctx context.Context, locker *redlatch.Locker, name string, work func(context.Context) error) error {
	acquired := false
	var result error
	err := locker.Do(ctx, name, func(context.Context) error {
		acquired = true
		result = work(ctx) // with the caller's context, so that the work continues if the lock is lost
		return result
	}, redlatch.WithNoWait(), redlatch.WithNodeTimeout(time.Second))

	switch {
	case acquired:
		return result
	case ctx.Err() == nil && errors.Is(err, redlatch.ErrNoQuorum) && !errors.Is(err, redlatch.ErrConfig):
		return work(ctx) // Redis is down
	default:
		return err
	}
}
