package locktest

import (
	"context"
	"errors"
	"runtime"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
)

// Must checks that a call has succeeded.
func (w *World) Must(err error) {
	w.Helper()
	if err != nil {
		w.Error(err)
	}
}

// WantErr checks that a call has failed with an error that matches all given errors.
func (w *World) WantErr(err error, matches ...error) {
	w.Helper()
	if err == nil {
		w.Fatal("got no error")
	}
	for _, match := range matches {
		if !errors.Is(err, match) {
			w.Errorf("got %q, which does not match %q", err, match)
		}
	}
}

// WantDuration checks that f takes exactly the given time.
func (w *World) WantDuration(want time.Duration, f func()) {
	w.Helper()
	start := time.Now()
	f()
	if got := time.Since(start); got != want {
		w.Errorf("the call took %v, want %v", got, want)
	}
}

// WantWithin checks that f takes at most the given time.
func (w *World) WantWithin(most time.Duration, f func()) {
	w.Helper()
	start := time.Now()
	f()
	if got := time.Since(start); got > most {
		w.Errorf("the call took %v, want at most %v", got, most)
	}
}

// WantKeys checks the value of the lock's key on each node. The value "" means that the node has no such key.
func (w *World) WantKeys(values ...string) {
	w.Helper()
	synctest.Wait()
	for i, want := range values {
		if got := w.Nodes[i].Keys()[Name]; got != want {
			w.Errorf("node %d has the key %q, want %q", i, got, want)
		}
	}
}

// WantNoKeys checks that no node has the lock's key.
func (w *World) WantNoKeys() {
	w.Helper()
	w.WantKeys(make([]string, len(w.Nodes))...)
}

// WantNoQueues checks that the wait queues of all nodes are empty.
func (w *World) WantNoQueues() {
	w.Helper()
	synctest.Wait()
	for i, node := range w.Nodes {
		if queues := node.Queues(); len(queues) != 0 {
			w.Errorf("node %d has the wait queues %q, want none", i, queues)
		}
	}
}

// WantGoroutines checks that there are at most the given number of goroutines. It waits for a moment, because the
// runtime still counts goroutines that have just ended.
func (w *World) WantGoroutines(most int) {
	w.Helper()
	for range 100_000 {
		if runtime.NumGoroutine() <= most {
			return
		}
		runtime.Gosched()
	}
	w.Fatalf("%d goroutines, want at most %d", runtime.NumGoroutine(), most)
}

// WantEnded checks that ctx was cancelled, with a cause that matches all given errors.
func (w *World) WantEnded(ctx context.Context, causes ...error) {
	w.Helper()
	if ctx.Err() == nil {
		w.Fatal("the context is not cancelled")
	}
	w.WantErr(context.Cause(ctx), causes...)
}

// WantHeld checks that ctx is not cancelled, and that another process cannot acquire the lock.
func (w *World) WantHeld(ctx context.Context) {
	w.Helper()
	if ctx.Err() != nil {
		w.Fatalf("the context is cancelled: %v", context.Cause(ctx))
	}
	w.WantErr(w.NewProcess().NewMutex(Name).TryLock(w.Context()), redlatch.ErrTaken)
}

// NoticesLossAfter returns when a renewed lock that has just been acquired finds its keys gone. On a single node, the heartbeat
// finds that before the first renewal.
func (w *World) NoticesLossAfter() time.Duration {
	if len(w.Nodes) == 1 {
		return Beat
	}
	return Expiry / 3
}
