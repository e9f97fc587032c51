package line

import (
	"strconv"
	"testing"
	"time"
)

func TestLocksThatAreLeftToExpireDoNotPileUp(t *testing.T) {
	const valid = 100 // the number of locks that are valid at a time
	var o outerLocks
	for i := range 100 * valid {
		now := time.Unix(int64(i), 0)
		o.makeRoom(now)
		o.locks[holding{name: strconv.Itoa(i)}] = outerLock{until: now.Add(valid * time.Second)}
		if got, least := len(o.locks), min(i+1, valid); got < least || got > 2*valid {
			t.Fatalf("after %d locks: got %d entries, want %d to %d", i+1, got, least, 2*valid)
		}
	}
}
