package recipes

import (
	"context"
	"time"

	"github.com/redlatch/redlatch"
)

// CloseAroundReleases shuts down a program that cannot cancel its waiting calls.
func CloseAroundReleases(locker *redlatch.Locker, releaseAll func()) {
	closeLocker := func() {
		closing, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		locker.Close(closing)
	}
	closeLocker() // the waiting calls fail with ErrClosed
	releaseAll()  // stops the unfinished jobs, and releases their locks
	closeLocker() // waits until the servers have confirmed the releases
}
