package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// TakeOver acquires the lock that another client holds with the given value. If too few nodes answer, it tries again, but
// only for one expiry: each try prolongs the key on the other nodes, where it can block other clients.
func (l *Line) TakeOver(ctx context.Context, lock *lease.Lock, value string, maxWait time.Duration) AcquireResult {
	end := time.Now().Add(min(maxWait, lock.Expiry))
	for {
		taken, o := lock.TakeOver(ctx, value)
		switch {
		case o.Won:
			return AcquireResult{HeldLock: HeldLock{Lease: taken}}
		case !o.Failure.Has(lease.NoQuorum) || !time.Now().Before(end):
			return AcquireResult{Failure: o.Failure}
		case !pause(ctx, l.closed, min(lock.RetryDelay(), time.Until(end))):
			return AcquireResult{Failure: l.newCall(lock).giveUp(ctx, o.Failure)}
		}
	}
}
