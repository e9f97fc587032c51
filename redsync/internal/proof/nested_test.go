package proof_test

import (
	"context"
	"errors"
	"strings"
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

func TestLockOfAParentGoroutineIsAnOuterLock(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		outer := w.lockOuter()
		w.nodes[0].Clear()
		var child sync.WaitGroup
		child.Go(func() {
			if err := w.rs.NewMutex(name, redsync.WithTries(1000)).Lock(); !errors.Is(err, pool.ErrQuarantined) {
				w.Errorf("got %v, want the pause of the server", err)
			}
		})
		child.Wait()
		if left := time.Until(outer.Until()); left <= 0 {
			w.Errorf("the outer lock has %v left", left)
		}
	})
}

func TestEndOfTheContextNamesThePause(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		if _, err := w.lockOuter().Unlock(); err != nil {
			w.Fatal(err)
		}
		w.nodes[0].Clear()
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		err := w.rs.NewMutex(name).LockContext(ctx)
		if err != redsync.ErrFailed || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, pool.ErrQuarantined) {
			w.Fatalf("got %v, want ErrFailed with the end of the context and the pause", err)
		}
		if !strings.Contains(err.Error(), "pause") {
			w.Errorf("got %q, want the pause", err)
		}
	})
}
