package scope

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A call that has waited long has many cleanups whose time is over. If WaitForCleanup used a timer for each, the race
// detector would crash in tests with virtual time.
func TestCleanupsWhoseTimeIsOverCostNoWait(t *testing.T) {
	const goroutines, cleanups = 8, 2000
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		for range goroutines {
			all.Go(func() {
				call := Clients{}.Begin(t.Context())
				defer call.End()
				unanswered := make(chan struct{})
				for range cleanups {
					AddCleanup(call, unanswered, time.Second)
				}
				time.Sleep(time.Minute)
				start := time.Now()
				WaitForCleanup(call)
				if waited := time.Since(start); waited != 0 {
					t.Errorf("waited for %v", waited)
				}
			})
		}
		all.Wait()
	})
}
