//go:build unix

package hold

import (
	"context"
	"errors"
	"syscall"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
)

// release releases the lock, and returns the error that Run must return. Its argument is the result of r.run. If all
// processes have finished, a lost lock or a failed release only causes a warning, because they did their work while the
// lock was held.
func (r *run) release(err error) error {
	lost := r.lock.Context().Err() != nil
	complete := r.finished && !r.cutOff
	tooLong := !complete && r.pastMaxHold()
	stoppedEarly := r.Once > 0 && r.stopped && r.ended.ExitStatus() == 0
	aborted := err != nil || tooLong && !r.finished
	failed := aborted || stoppedEarly || r.ended.ExitStatus() != 0
	var released error
	if failed && !lost {
		released = releaseUnfinished(r.lock)
	} else {
		released = r.lock.Release()
	}
	if errors.Is(released, redlatch.ErrNotRetained) && r.retainsAfterAll() {
		released = nil
	}
	explained := aborted || lost && !complete // by the returned error
	if released != nil && !explained {
		r.printf("warning: %v", r.Servers.Explain(released))
	}
	if lost {
		r.beginRetention()
		r.awaitRetention()
	}
	switch {
	case err != nil:
		return err
	case tooLong:
		return redlatch.ErrMaxHold
	case lost && !complete:
		return r.Servers.Explain(released)
	case stoppedEarly:
		return ErrStopped
	}
	return nil
}

// retainsAfterAll waits while the library repeats a retention that has failed, and reports whether the servers have confirmed it.
// The wait ends with the validity of the lock, or with a signal.
func (r *run) retainsAfterAll() bool {
	ctx, cancel := context.WithDeadline(context.Background(), r.lock.Until())
	defer cancel()
	retained := make(chan bool, 1) // the goroutine ends even after a signal
	go func() { retained <- private.Of(redlatch.FromContext(r.lock.Context())).AwaitRetention(ctx) }()
	select {
	case ok := <-retained:
		return ok
	case s := <-r.signals:
		r.interrupted = r.interrupted || s == syscall.SIGINT
		return false
	}
}

// releaseUnfinished releases a lock at once. Held.Release would retain it for the minimum hold, which marks the job as done.
func releaseUnfinished(lock *redlatch.Held) error {
	held := lock.Context()
	return redlatch.FromContext(held).Unlock(held)
}
