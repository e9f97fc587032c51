package peer

import (
	"context"
	"errors"
	"time"

	"github.com/go-redsync/redsync/v4"

	"github.com/redlatch/redlatch"
	dropin "github.com/redlatch/redlatch/redsync"
)

var errTaken = errors.New("the lock is taken or was lost")

// Until returns the end of the validity of a lock. The context must be the one that a [Do] of redlatch has passed to its
// function. With [Config.Validity], it can also come from the libraries Redsync and DropIn.
func Until(ctx context.Context) time.Time {
	if m, ok := ctx.Value(mutexKey{}).(mutex); ok {
		return m.Until()
	}
	return redlatch.FromContext(ctx).Until()
}

// Lost reports whether an error says that the caller no longer held its lock. The error must come from a [Do] of the
// library l that has called its function.
func (l Library) Lost(err error) bool {
	switch {
	case errors.Is(err, errTaken):
		return true
	case l == DropIn:
		return errors.Is(err, dropin.ErrLockAlreadyExpired) || errors.As(err, new(*dropin.ErrTaken)) || errors.As(err, new(*dropin.ErrNodeTaken))
	case l == Redsync:
		return errors.Is(err, redsync.ErrLockAlreadyExpired) || errors.As(err, new(*redsync.ErrTaken)) || errors.As(err, new(*redsync.ErrNodeTaken))
	}
	return errors.Is(err, redlatch.ErrLost)
}
