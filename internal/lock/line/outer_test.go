package line

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/proof/bubble"
)

func TestLocksThatExpireDoNotPileUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const valid = 100 // the number of locks that are valid at a time
		var all outerLocks
		for i := range 100 * valid {
			lock := &outerLock{all: &all}
			lock.setUntil(time.Now().Add(valid * time.Second))
			if got, want := len(all.byEnd), min(i+1, valid); got != want {
				t.Fatalf("after %d locks: got %d of them, want %d", i+1, got, want)
			}
			time.Sleep(time.Second)
		}
	})
}
