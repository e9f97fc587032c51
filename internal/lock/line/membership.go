package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// enter adds the goroutine to the queue of its process. For holder, see [processQueue.enter].
func (w *waiter) enter(ctx context.Context, holder string) {
	w.member = w.line.queue.enter(ctx, &w.waitRules, holder)
	if w.failure != nil {
		w.recordFailure(w.failure)
	}
}

// countedWait returns how long the goroutine counts as waiting in the queues of the nodes: see [seating].
func (w *waiter) countedWait() time.Duration {
	if !w.seating.seated() {
		return time.Since(w.Span.since)
	}
	return time.Since(w.seating.rank)
}

// staleAt returns when the goroutine may lose its seat because of an overload, or the zero time.
func (w *waiter) staleAt() time.Time {
	if w.Span.deadline.IsZero() || !w.seating.seated() || !time.Now().Before(w.Span.halfway()) {
		return time.Time{}
	}
	return w.Span.halfway()
}

// leaveProcess leaves the queue of the process.
func (w *waiter) leaveProcess() {
	if w.member != nil {
		w.failure = w.lastFailure()
		w.line.queue.leave(w.member, w.won, w.view.at.IsZero())
		w.member = nil
	}
}

// recordFailure records why the latest try has failed.
func (w *waiter) recordFailure(failure *lease.Failure) {
	w.failure = failure
	if w.member != nil {
		w.line.queue.recordFailure(w.member, failure, !w.last.Unreachable())
	}
}

// lastFailure returns why the latest try has failed, even if another goroutine of this process has made that try. It
// returns nil if no try has failed yet.
func (w *waiter) lastFailure() *lease.Failure {
	if w.member == nil {
		return w.failure
	}
	return w.line.queue.lastFailure(w.member)
}
