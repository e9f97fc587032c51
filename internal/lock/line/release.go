package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
)

// Release releases or retains a lock after [lease.Lease.End], and passes the turn to the next client.
func (l *Line) Release(ctx context.Context, lock *lease.Lock, g HeldLock, e lease.Ending) *lease.Failure {
	if g.span != nil && !e.Repeated {
		l.finished(lock.Key, *g.span, lock.Machine.Now().Sub(g.Lease.Acquired()))
	}
	handOver := !lock.YieldsToPollers() || l.handsOver(lock.Key, g.Lease.HasSuccessor())
	var start time.Time
	if g.Ticket != nil {
		g.Ticket.Releasing(context.WithoutCancel(ctx), g.Lease.Permit(), e.Retain > 0)
		start = time.Now()
	}
	if handOver && e.Retain == 0 && l.mayFollowRelease() {
		if next := l.queue.behind(g.Lease.Value()); next != nil {
			borrowed := &l.nodes.All[0].Borrowed // next may take the last free connection
			borrowed.Add(1)
			defer borrowed.Add(-1)
			next.followRelease(g.Lease.GrantsBooking())
		}
	}
	release := g.Lease.Release(ctx, e, handOver)
	defer release.Stop()
	if next := l.queue.behind(g.Lease.Value()); next != nil {
		signal(next.prompt)
	}
	if failure := release.Result(ctx); failure != nil {
		return failure
	}
	if g.Ticket != nil && e.Retain == 0 {
		g.Ticket.Released(release.Wait, g.Lease.Permit(), time.Since(start))
	}
	return nil
}

// mayFollowRelease reports whether a request may begin while a release is under way. On several nodes, that request could
// split the vote.
func (l *Line) mayFollowRelease() bool {
	return len(l.nodes.All) == 1 && l.allowsShortcuts()
}

// allowsShortcuts reports whether each client has a connection for a request that only saves time.
func (l *Line) allowsShortcuts() bool {
	for _, n := range l.nodes.All {
		if !n.AllowsShortcuts() {
			return false
		}
	}
	return true
}
