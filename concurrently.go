package redlatch

import (
	"errors"
	"sync"
	"sync/atomic"
)

// concurrently calls f with the indices from "from" up to "to", in this order, in as many goroutines as the clients can
// serve. After f has returned false, no further call begins. The result is the first index for which f was not called.
func (l *servers) concurrently(from, to int, f func(i int) bool) int {
	workers := max(32, (to-from)/20)
	if limit := l.gate.Limit; limit > 0 {
		workers = max(1, limit-limit/4) // leave connections for renewals and for the application
	}
	var next atomic.Int64
	var stopped atomic.Bool
	next.Store(int64(from))
	var all sync.WaitGroup
	for range min(workers, to-from) {
		all.Go(func() {
			for !stopped.Load() {
				i := int(next.Add(1)) - 1
				if i >= to {
					return
				}
				if !f(i) {
					stopped.Store(true)
				}
			}
		})
	}
	all.Wait()
	return min(int(next.Load()), to)
}

// releaseEach calls a function that releases a lock for each of the given locks, and returns the errors. After the first
// unconfirmed release, the remaining locks are released in the background. A hung server thus costs one timeout.
func releaseEach(locks []*renewedLock, release func(*renewedLock) error) []error {
	if len(locks) == 0 {
		return nil
	}
	l, errs := locks[0].renewal.locker, make([]error, len(locks))
	rest := l.concurrently(0, len(locks), func(i int) bool {
		errs[i] = release(locks[i])
		return errs[i] == nil || errors.Is(errs[i], ErrLost)
	})
	if rest < len(locks) {
		l.background.Go(func() {
			l.concurrently(rest, len(locks), func(i int) bool {
				release(locks[i])
				return true
			})
		})
	}
	return errs
}
