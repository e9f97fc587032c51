package redlatch

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
)

// concurrently calls f with the indices from "from" up to "to", in this order. After f has returned false, no further
// call begins. The result is the first index for which f was not called.
//
// The caller's goroutine always works. Further goroutines help while the clients have connections to spare.
func (l *servers) concurrently(from, to int, f func(i int) bool) int {
	most := int64(math.MaxInt64) // for all calls of the Locker together
	helpers := max(32, (to-from)/20) - 1
	if limit := l.renewals.Gate.Limit; limit > 0 { // leave connections for renewals and for the application
		most, helpers = int64(max(limit/2, limit-max(limit/4, 4))), limit
	}
	var next atomic.Int64
	var stopped atomic.Bool
	next.Store(int64(from))
	work := func(helper bool) {
		defer l.workers.Add(-1)
		for !stopped.Load() && !(helper && l.workers.Load() > most) {
			i := int(next.Add(1)) - 1
			if i >= to {
				return
			}
			if !f(i) {
				stopped.Store(true)
			}
		}
	}
	l.workers.Add(1)
	var all sync.WaitGroup
	for n := min(helpers, to-from-1); n > 0 && l.workers.Load() < most; n-- {
		l.workers.Add(1)
		l.borrow(1)
		all.Go(func() {
			defer l.borrow(-1)
			work(true)
		})
	}
	func() {
		defer all.Wait() // even if a hook panics, the caller must know all results
		work(false)
	}()
	return min(int(next.Load()), to)
}

// borrow adds to the number of connections that helping goroutines use.
func (l *servers) borrow(connections int64) {
	for _, n := range l.nodes.All {
		n.Borrowed.Add(connections)
	}
}

// releaseEach calls a function that releases a lock for each of the given locks, and returns the errors. After the first
// unconfirmed release, the remaining locks are released in the background. A hung server thus costs one timeout.
func releaseEach(ctx context.Context, locks []*renewedLock, release func(context.Context, *renewedLock) error) []error {
	if len(locks) == 0 {
		return nil
	}
	l, errs := locks[0].mutex.locker, make([]error, len(locks))
	rest := l.concurrently(0, len(locks), func(i int) bool {
		errs[i] = release(ctx, locks[i])
		return errs[i] == nil || errors.Is(errs[i], ErrLost)
	})
	if rest < len(locks) {
		detached := context.WithoutCancel(ctx) // so that hooks do not receive the caller's own context
		l.background.Go(func() {
			l.concurrently(rest, len(locks), func(i int) bool {
				release(detached, locks[i])
				return true
			})
		})
	}
	return errs
}
