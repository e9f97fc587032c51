package proof_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync"
)

// lockOuter acquires a lock with another name than that of the world.
func (w *world) lockOuter() *redsync.Mutex {
	outer := w.rs.NewMutex("outer")
	if err := outer.Lock(); err != nil {
		w.Error(err)
	}
	return outer
}

func TestNestedLockFailsBeforeTheOuterLockExpires(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		outer := w.lockOuter()
		w.nodes[0].Clear()
		if err := w.rs.NewMutex(name).Lock(); !errors.Is(err, pool.ErrQuarantined) {
			w.Errorf("got %v, want the pause of the server", err)
		}
		if left := time.Until(outer.Until()); left <= 0 {
			w.Errorf("the outer lock has %v left", left)
		}
	})
}

func TestLockOfAnotherGoroutineIsNoOuterLock(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var other sync.WaitGroup
		other.Go(func() { w.lockOuter() })
		other.Wait()
		w.nodes[0].Clear()
		if err := w.rs.NewMutex(name).Lock(); err != nil {
			w.Errorf("got %v, want the lock after the pause", err)
		}
	})
}
