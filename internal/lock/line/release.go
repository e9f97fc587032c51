package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// Release releases or retains a lock after [lease.Lease.End], and passes the turn to the next client.
func (l *Line) Release(ctx context.Context, lock *lease.Lock, g Grant, e lease.Ending) *lease.Failure {
	if g.span != nil && !e.Repeated {
		l.finished(lock.Key, *g.span, lock.Machine.Now().Sub(g.Lease.Acquired()))
	}
	handOver := !lock.YieldsToPollers() || l.handsOver(lock.Key, g.Lease.Awaited())
	var start time.Time
	if g.Ticket != nil {
		g.Ticket.Releasing(context.WithoutCancel(ctx), g.Lease.Permit(), e.Retain > 0)
		start = time.Now()
	}
	release := g.Lease.Release(ctx, e, handOver)
	defer release.Stop()
	l.queue.released(g.Lease.Value())
	if failure := release.Result(ctx); failure != nil {
		return failure
	}
	if g.Ticket != nil && e.Retain == 0 {
		g.Ticket.Released(release.Wait, g.Lease.Permit(), time.Since(start))
	}
	return nil
}
