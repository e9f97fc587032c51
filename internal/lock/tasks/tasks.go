// Package tasks counts background tasks, so that a caller can wait until all of them have ended. [Timers] does that for
// delayed tasks.
//
// Invariant: when Wait returns true, all tasks that began before the call have ended.
package tasks

import (
	"context"
	"sync"
)

// A Group counts the tasks that are running. The zero value is ready to use. A Group is safe for concurrent use.
type Group struct {
	mu    sync.Mutex
	count int           // guarded by mu
	idle  chan struct{} // closed when the last task ends; nil if no caller waits for that; guarded by mu
}

// Go runs f as a task in a new goroutine.
func (g *Group) Go(f func()) {
	g.Begin()
	go func() {
		defer g.End()
		f()
	}()
}

// Begin records the start of a task that the caller runs itself, without [Group.Go]. When the task has ended, the
// caller must call End.
func (g *Group) Begin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count++
}

// End records the end of a task that Begin has counted.
func (g *Group) End() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count--
	if g.count == 0 && g.idle != nil {
		close(g.idle)
		g.idle = nil
	}
}

// Wait blocks until no task is running, or ctx has ended. It returns false if ctx has ended first.
func (g *Group) Wait(ctx context.Context) bool {
	g.mu.Lock()
	if g.count == 0 {
		g.mu.Unlock()
		return true
	}
	if g.idle == nil {
		g.idle = make(chan struct{})
	}
	idle := g.idle
	g.mu.Unlock()
	select {
	case <-idle:
		return true
	case <-ctx.Done():
		return false
	}
}
