package redlatch

import (
	"context"
	"errors"
)

// checkNesting returns an error if the caller already holds the lock of m, and would wait for itself. That is the case
// if ctx comes from a call of Do, Lead or Hold that still holds the same lock.
func (m *Mutex) checkNesting(ctx context.Context) error {
	for c := lockContextOf(ctx); c != nil; c = lockContextOf(c.caller) {
		l := c.find(m.engine.Key)
		if l == nil || !l.mutex.locker.shares(m.locker) || !l.Lease.Holds() {
			continue
		}
		outer := l.mutex
		// The client may derive the key from the context, for example from a tenant. Only the nodes can then tell
		// whether ctx leads to the key of the outer lock.
		if scopes := outer.locker.nodes.Scopes; scopes.Of(ctx) != scopes.Of(c.caller) {
			switch err := outer.valid(ctx); {
			case errors.Is(err, ErrLost):
				continue
			case err != nil:
				return err
			}
		}
		return m.failed(badConfig("the context belongs to a function that already holds this lock"))
	}
	return nil
}
