package workload

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-redsync/redsync/v4"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/soak"
	dropin "github.com/redlatch/redlatch/redsync"
)

func TestLost(t *testing.T) {
	for name, c := range map[string]struct {
		ending ending
		want   bool
	}{
		"released in time":            {ending{worked: 2, valid: 8, returned: 3}, false},
		"release still running":       {ending{worked: 2, valid: 8}, false},
		"late release without answer": {ending{worked: 2, valid: 8, returned: 9}, false},
		"late release without key":    {ending{worked: 2, valid: 8, returned: 9, gone: true}, false},
		"no key as the validity ends": {ending{worked: 2, valid: 8, returned: 8, gone: true}, false},
		"no key during the validity":  {ending{worked: 2, valid: 8, returned: 7, gone: true}, true},
		"work as long as validity":    {ending{worked: 8, valid: 8, returned: 9}, true},
		"work longer than validity":   {ending{worked: 9, valid: 8}, true},
		"work cancelled by the loss":  {ending{worked: 7, valid: 8, returned: 9, revoked: true}, true},
	} {
		if got := c.ending.lost(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestCallerJudgesAllLibrariesAlike(t *testing.T) {
	silent := errors.New("no answer")
	for name, c := range map[string]struct {
		nodes   int
		release error
		cause   error // of the work's context
		lost    bool
	}{
		"redsync without its key": {nodes: 1, release: redsync.ErrLockAlreadyExpired, lost: true},
		"drop-in without its key": {nodes: 1, release: dropin.ErrLockAlreadyExpired, lost: true},
		"Do without its key":      {nodes: 1, release: redlatch.ErrLost, lost: true},
		"redsync, quorum left":    {nodes: 3, release: errors.Join(redsync.ErrLockAlreadyExpired, silent)},
		"drop-in, quorum left":    {nodes: 3, release: errors.Join(dropin.ErrLockAlreadyExpired, silent)},
		"Do, quorum left":         {nodes: 3, release: redlatch.ErrNotReleased},
		"revoked work":            {nodes: 1, release: silent, cause: redlatch.ErrLost, lost: true},
		"cancelled work":          {nodes: 1, release: silent, cause: context.Canceled},
	} {
		r := callerWith(0)
		r.Nodes = c.nodes
		r.Demand.Timeout = 100 * 365 * 24 * time.Hour
		r.Do = func(ctx context.Context, _ string, fn func(context.Context) error) error {
			ctx, cancel := context.WithCancelCause(ctx)
			defer cancel(nil)
			if c.cause != nil {
				cancel(c.cause)
			}
			return errors.Join(fn(ctx), c.release)
		}
		r.Call(t.Context(), Call{}, func(context.Context) {})
		if got := r.Calls()[0]; got.Lost != c.lost || got.Error == "" || got.InTime != (!c.lost && c.cause == nil) {
			t.Errorf("%s: got %+v, want an error and Lost = %t", name, got, c.lost)
		}
	}
}

// The fake clock fixes the validity that is left after the work. The release reads the real clock, which is always later.
func TestReleaseAfterTheValidityIsAFailedCall(t *testing.T) {
	for _, release := range []error{redsync.ErrLockAlreadyExpired, dropin.ErrLockAlreadyExpired, redlatch.ErrLost} {
		synctest.Test(t, func(t *testing.T) {
			r := callerWith(0)
			r.Until = func(context.Context) time.Time { return time.Now().Add(time.Nanosecond) }
			r.Do = func(ctx context.Context, _ string, fn func(context.Context) error) error {
				err := fn(ctx)
				for worked := soak.Clock(); soak.Clock() == worked; { // a clock can be coarse
				}
				return errors.Join(err, release)
			}
			r.Call(t.Context(), Call{}, func(context.Context) {})
			if c := r.Calls()[0]; c.Lost || c.Error != release.Error() {
				t.Errorf("got %+v, want a failed call", c)
			}
		})
	}
}
