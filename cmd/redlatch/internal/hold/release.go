//go:build unix

package hold

import (
	"context"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/config"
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
	explained := aborted || lost && !complete // by the returned error
	if released != nil && !explained {
		r.printf("warning: %v", r.Servers.Explain(released))
	}
	if lost && r.finished && !failed {
		r.retainAfterLoss()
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

// releaseUnfinished releases a lock at once. Held.Release would retain it for the minimum hold, which marks the job as done.
func releaseUnfinished(lock *redlatch.Held) error {
	held := lock.Context()
	return redlatch.FromContext(held).Unlock(held)
}

// retainAfterLoss records the success of a command whose lock was lost afterwards, so that no other host repeats the command.
// It acquires the lock again only to retain it. No work runs under that lock, so it needs no protection after a restart.
func (r *run) retainAfterLoss() {
	rest := max(time.Until(r.retainUntil), min(r.Once, config.MaxAfterJob))
	if rest <= 0 {
		return
	}
	held, err := r.locker.Hold(context.Background(), r.Name, redlatch.WithMinHold(rest), redlatch.WithRestartGuard(0),
		redlatch.WithExpiry(r.Expiry), redlatch.WithPermits(max(r.Permits, 1)), redlatch.WithMaxWait(closeTimeout))
	if err == nil {
		err = held.Release()
	}
	if err != nil {
		r.printf("warning: the command has succeeded, but another host might repeat it: %v", r.Servers.Explain(err))
	}
}
