package tasks

import (
	"context"
	"sync"
	"time"
)

// Timers runs functions after a delay. Close ends all delays early. A waiting function needs no goroutine.
// The zero value is ready to use. Timers is safe for concurrent use.
type Timers struct {
	functions Group // those that have not returned yet

	mu      sync.Mutex
	waiting map[*time.Timer]bool // guarded by mu
	closed  bool                 // guarded by mu
}

// AfterFunc calls f in its own goroutine after the duration d. If t is closed, it returns false, and never calls f.
func (t *Timers) AfterFunc(d time.Duration, f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	if t.waiting == nil {
		t.waiting = make(map[*time.Timer]bool)
	}

	t.functions.Begin()
	var timer *time.Timer // guarded by mu
	timer = time.AfterFunc(d, func() {
		defer t.functions.End()
		t.mu.Lock()
		delete(t.waiting, timer)
		t.mu.Unlock()
		f()
	})
	t.waiting[timer] = true
	return true
}

// Close starts all waiting functions at once. It blocks until all functions have returned, or the limit has passed.
func (t *Timers) Close(limit time.Duration) {
	t.mu.Lock()
	t.closed = true
	for timer := range t.waiting {
		if timer.Stop() { // otherwise its function has begun
			timer.Reset(0)
		}
	}
	t.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	t.functions.Wait(ctx)
}
