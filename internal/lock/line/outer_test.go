package line

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/proof/bubble"
)

func lockOf(owner goroutine, valid time.Duration) *outerLock {
	until := time.Now().Add(valid)
	lock := &outerLock{owner: owner}
	lock.until.Store(&until)
	return lock
}

func TestGoroutinesThatLetLocksExpireDoNotPileUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const valid = 100 // the number of locks that are valid at a time
		var o outerLocks
		for i := range 100 * valid {
			o.add(lockOf(goroutine(i), valid*time.Second))
			if got, least := len(o.locks), min(i+1, valid); got < least || got > 2*valid {
				t.Fatalf("after %d locks: got %d goroutines, want %d to %d", i+1, got, least, 2*valid)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestLocksOfOneGoroutineDoNotPileUp(t *testing.T) {
	var o outerLocks
	for range 1000 {
		o.add(lockOf(1, time.Hour))
	}
	if got := len(o.locks[1]); got != maxOuterLocks {
		t.Errorf("got %d locks, want %d", got, maxOuterLocks)
	}
}
