package line

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// Poll tries to acquire the lock until it succeeds, the tries are used up, ctx has ended, or the Locker is closed.
// Between two tries, it waits for the retry delay. It does not join any wait queue. It returns nil if the lock was
// acquired.
func (l *Line) Poll(ctx context.Context, lock Lock, s Settings) error {
	return l.poll(ctx, lock, s, 1, time.Now().Add(s.MaxWait))
}

// poll is like Poll, but begins with try number n. After the given deadline, it makes only one more try.
func (l *Line) poll(ctx context.Context, lock Lock, s Settings, n int, until time.Time) error {
	var failure error // of the previous try
	for ; ; n++ {
		if s.Shares && !l.leaveFree(ctx, until) {
			return lock.Failed(ctx, failure)
		}
		last := n >= s.Tries || !time.Now().Before(until)
		permanent, err := l.try(ctx, lock, &s, n > 1, last) // the first try sends a plain SET, which usually succeeds
		if err == nil || permanent || last || ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			return err
		}
		if failure = err; n == 1 {
			lock.ReportWait(ctx, err)
		}
		if !pause(ctx, l.closed, min(lock.RetryDelay(n), time.Until(until))) {
			return lock.Failed(ctx, err)
		}
	}
}

// try makes one attempt to acquire the lock. See [pool.Request.Explain] and [Outcome.Permanent] for the flags.
func (l *Line) try(ctx context.Context, lock Lock, s *Settings, explain, last bool) (permanent bool, err error) {
	if _, err := lock.Claim(); err != nil {
		return true, err
	}
	q := lock.Request(pool.Acquire)
	q.Explain, q.Decides = explain, last
	o := lock.Acquire(ctx, q)
	if o.Won {
		return false, nil
	}
	l.recordPoller(s.Name, s.Shares, &o.Tally)
	return o.Permanent, lock.Abort(ctx, &o)
}

// pause waits for the given delay. It returns false if ctx ends or the given channel is closed. The channel may be nil.
func pause(ctx context.Context, closed <-chan struct{}, delay time.Duration) bool {
	if delay > 0 {
		timer := time.NewTimer(delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		case <-closed:
		}
	}
	select {
	case <-closed:
		return false
	default:
		return ctx.Err() == nil
	}
}
