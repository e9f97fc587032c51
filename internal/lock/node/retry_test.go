package node_test

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/traits"
)

// The first try would be granted just before its validity ends.
func TestWaitingCallReturnsNoLockThatIsAboutToExpire(t *testing.T) {
	const expiry = 2 * time.Second
	everywhere(t, func(w *locktest.World) {
		stall(w, 1900*time.Millisecond)
		m := w.NewMutex(redlatch.WithExpiry(expiry))
		w.Must(m.Lock(w.Context()))
		if left := time.Until(m.Until()); left < expiry*3/10 {
			w.Errorf("the lock is valid for %v, want about a third of %v or more", left, expiry)
		}
	})
}

func TestOnlyTryUsesTheWholeValidity(t *testing.T) {
	everywhere(t, func(w *locktest.World) {
		stall(w, 1900*time.Millisecond)
		w.Must(w.NewMutex(redlatch.WithExpiry(2 * time.Second)).TryLock(w.Context()))
	})
}

// A pooledClient gives each command a connection of its own.
type pooledClient struct{ *client }

func (pooledClient) Traits() traits.Traits { return traits.Traits{HasQueue: true} }

// An acquire with a shared value has no second copy, so the call depends on a client that obeys its deadline.
func TestSharedValueLeavesADeadConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		c := &client{Pool: w.Faulty[0], size: 10}
		c.drop(1)
		start := time.Now()
		w.Must(redlatch.New(pooledClient{c}).NewMutex(locktest.Name, locktest.WithOneValue(), locktest.WithRetryDelay(50*time.Millisecond), locktest.WithTries(3)).Lock(w.Context()))
		if took := time.Since(start); took > 1600*time.Millisecond {
			w.Errorf("Lock took %v", took)
		}
	})
}
