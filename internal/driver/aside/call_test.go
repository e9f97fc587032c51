package aside

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A gated task returns when its channel is closed.
type gated chan struct{}

func (g gated) Run()  { <-g }
func (g gated) Late() {}

// Bells are reused only with the real clock. However a call has ended, its bell must not wake a later call.
func TestBellRingsOnlyForItsCall(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for i := range 300 {
				var first, second Goroutine
				done, open := make(gated), make(gated)
				first.Spawn(time.Now(), done)
				go close(done)
				first.WaitFor([]context.Context{t.Context(), cancelled}[i%2], time.Duration(i%3)*time.Microsecond)
				for !first.WaitFor(t.Context(), time.Hour) { // a later wait can end early
				}
				second.Spawn(time.Now(), open)
				go close(open)
				if !second.WaitFor(t.Context(), time.Hour) {
					t.Error("WaitFor returned before its task")
				}
			}
		})
	}
	callers.Wait()
}

// The runtime would end the program if a bubble used the timer of a call outside it.
func TestBellsStayOutOfBubbles(t *testing.T) {
	call := func(t *testing.T, d time.Duration, task gated) bool {
		var c Goroutine
		c.Spawn(time.Now(), task)
		return c.WaitFor(t.Context(), d)
	}
	open := make(gated)
	close(open)
	for range 20 {
		if !call(t, time.Hour, open) {
			t.Error("WaitFor returned before its task")
		}
		synctest.Test(t, func(t *testing.T) {
			task, start := make(gated), time.Now()
			defer close(task)
			if call(t, time.Minute, task) || time.Since(start) != time.Minute {
				t.Errorf("WaitFor returned after %v, want false after 1m", time.Since(start))
			}
		})
	}
}
