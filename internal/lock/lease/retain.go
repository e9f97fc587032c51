package lease

import (
	"context"

	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/quorum"
)

// retain implements [Lease.Release] for an ending that keeps the key under a new value. That value receives a lease of its own,
// which tops the key up until it expires.
func (l *Lease) retain(ctx context.Context, e Ending, handOver bool) (r Release) {
	start := l.now() // Exclusion: read before sending, so that the lock expires here first (S3)
	r.send(ctx, l, e, handOver)
	r.late = !l.Valid()
	if r.late || r.tally.Verdict != quorum.Won {
		return r
	}

	retained := l.lock.lease(r.request.RetainAs, l.claim.Lanes)
	retained.fence = l.fence
	retained.permit = l.permit
	retained.hold(start, l.acquired, machine.NewDeadline(start.Add(l.lock.validityOf(e.Retain))))
	retained.startTopUp(r.vote, start, e.Retain)
	if e.Successor != "" {
		l.successor = retained
	}
	return r
}

// Successor returns the lease for the value [Ending.Successor], after the release has succeeded.
func (l *Lease) Successor() *Lease { return l.successor }
