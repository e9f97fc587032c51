package lease

import (
	"cmp"
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/quorum"
)

// retain implements [Lease.Release] for an ending that keeps the key under a new value. That value receives a lease of its own,
// which tops the key up until it expires.
func (l *Lease) retain(ctx context.Context, e Ending, handOver bool) (r Release) {
	start := l.now() // Exclusion: read before sending, so that the lock expires here first (S3)
	r.send(ctx, l, e, handOver)
	r.late = !l.Until().IsZero() && !l.Valid() // an inherited lock has no known validity before its first extension
	forfeits := r.tally.Gone() && !l.lock.Once // WithMinHold keeps no lock that was lost
	if e.Successor == "" && !forfeits {
		l.rememberRetention(ctx, &r, start.Add(e.Retain))
	}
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
		retained.watchIfLong(ctx, e.Retain)
	}
	return r
}

// Successor returns the lease for the value [Ending.Successor], after the release has succeeded.
func (l *Lease) Successor() *Lease { return l.successor }

// rememberRetention lets the client watch the key of the retention r, which ends at the given time. The nodes that have not
// answered receive that key later.
func (l *Lease) rememberRetention(ctx context.Context, r *Release, ends time.Time) {
	t := &r.tally
	d := l.lock.newRetainedKey(ctx, r.request.RetainAs, l.permit, ends)
	l.mu.Lock()
	l.retention = d
	server := l.server
	l.mu.Unlock()

	for i := range d.wards {
		w := &d.wards[i]
		has, lacks := t.Votes.Yes.Has(i), (t.Other | t.Absent).Has(i)
		w.server = cmp.Or(server, w.server)
		if has {
			d.vote(i, true)
		} else if !lacks {
			w.server = noAnswer
		}
		if w.lasts || w.server == noAnswer && t.Verdict != quorum.Won {
			w.begin(lacks || w.needsMaster())
		} else {
			w.Forget()
		}
	}
}

// AwaitRetention reports whether a quorum has the key that the release of l was to retain. It blocks until that is decided, or
// until ctx ends.
func (l *Lease) AwaitRetention(ctx context.Context) bool {
	l.mu.Lock()
	d := l.retention
	l.mu.Unlock()
	if d == nil {
		return false
	}
	select {
	case <-d.settled:
	case <-ctx.Done():
	}
	return d.isConfirmed()
}

// A RetainedKey is the key of a job that another client has finished.
type RetainedKey struct {
	Value   string
	Ends    time.Time
	Nodes   quorum.Set // those that have shown the key
	Servers []string   // the master of each node; "" if it has not told
}

// Remember lets the client watch the key, so that the finished job outlasts the process that has run it. It sends nothing.
func (k *Lock) Remember(ctx context.Context, key RetainedKey) {
	d := k.newRetainedKey(ctx, key.Value, 0, key.Ends)
	for i := range d.wards {
		w := &d.wards[i]
		w.server = cmp.Or(key.Servers[i], w.server)
		if w.lasts {
			w.begin(key.Nodes.Has(i) && w.needsMaster()) // the retention may be on its way to the others
		}
	}
}

// newRetainedKey returns a retained key that nothing watches yet.
func (k *Lock) newRetainedKey(ctx context.Context, value string, permit int, ends time.Time) *dormantKey {
	l := k.lease(value, nil)
	l.permit = permit
	l.stage = held
	l.until = machine.NewDeadline(ends)
	d := l.newDormantKey(ctx)
	d.settled = make(chan struct{})
	return d
}
