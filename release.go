package redlatch

import (
	"cmp"
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A retention makes the servers keep a released lock under a new value.
type retention struct {
	duration  time.Duration // 0 for an ordinary release
	successor string        // the value for the next holder; "" if no client holds the lock meanwhile
	afterWork bool          // see request.AfterWork
}

// release releases the lock l, or retains it.
func (m *Mutex) release(ctx context.Context, l *lease, retain retention) error {
	if err := m.releasable(l); err != nil {
		return m.failed(err)
	}
	patience := l.answerPatience()
	wasLive := ctx.Err() == nil
	repeated, current := l.endHold() // this cancels ctx if ctx comes from Do, Lead or Hold for this lock
	if !current {
		return m.failed(ErrNotHeld)
	}
	if wasLive && !retain.afterWork && ctx.Err() != nil {
		ctx = context.WithoutCancel(ctx)
	}
	defer awaitCleanupIfEnded(ctx)
	if l.span != nil && !repeated {
		m.locker.line.Finished(m.key, *l.span, m.machine.Now().Sub(l.acquired))
	}
	q := m.request(pool.Release, l)
	q.HandOver = !m.yieldsToPollers() || m.locker.line.HandsOver(m.key, l.Next != "")
	if len(m.locker.nodes.All) > 1 { // a single node knows best which client is first by now
		q.Next = l.Next
	}
	q.Reused = l.Reused
	q.Again, q.RollCall = true, l.Overtook
	q.Linger = cmp.Or(q.Linger, request.ForCleanup)
	if retain.afterWork {
		q.Linger = request.AfterWork
	}
	q.Final = m.guard == 0
	q.Patience = patience
	if retain.duration > 0 {
		q.RetainAs, q.RetainUntil = cmp.Or(retain.successor, m.values.Retained()), time.Now().Add(retain.duration)
	}
	waitCtx, stop := m.locker.nodes.Lingering(ctx, &q)
	defer stop()
	var start time.Time
	if l.permit != nil {
		l.permit.ticket.Releasing(context.WithoutCancel(ctx), l.permit.number, retain.duration > 0)
		start = time.Now()
	}
	t, r := m.locker.nodes.Ask(waitCtx, &l.Claim, q)
	m.locker.line.Released(l.Value)
	if t.Verdict != quorum.Won {
		t.Ended = t.Ended || (ctx.Err() != nil && t.Unknown != 0 && !t.Taken())
		return m.releaseError(ctx, &t, l, &q, repeated, retain)
	}
	retained := retain.duration == 0 || l.Valid()
	if r != nil { // wait briefly for slightly slower nodes, because the program may exit when this call returns
		r.WaitForPeers(waitCtx, &t)
	}
	if l.permit != nil && retain.duration == 0 {
		l.permit.ticket.Released(waitCtx, l.permit.number, time.Since(start))
	}
	switch {
	case retained:
		return nil
	case retain.successor != "":
		return m.failed(ErrLost, errTooLate)
	}
	return m.failed(ErrNotRetained, errTooLate)
}

// releaseError returns an error that tells why the nodes have not confirmed the release request q. The "repeated"
// argument is true if l was released before.
func (m *Mutex) releaseError(ctx context.Context, t *round.Tally, l *lease, q *request.Request, repeated bool, retain retention) error {
	switch {
	case t.Gone() && repeated:
		return m.tallyError(ctx, t, ErrNotHeld)
	case t.Gone() && q.RetainAs != "":
		// The lock is lost, but some nodes might have agreed to keep it for WithMinHold. Delete their keys, so that
		// another client can do the work. The deletion goes through the same command queues (l.Lanes) as the request to
		// keep the lock, and therefore cannot overtake that request.
		c := round.Claim{Owner: l, Value: q.RetainAs, Lanes: l.Lanes}
		q.Value, q.RetainAs = q.RetainAs, ""
		m.locker.nodes.Abort(ctx, &c, *q, t, time.Now(), true)
		if retain.successor != "" {
			return m.tallyError(ctx, t, ErrLost)
		}
		return m.failed(ErrNotRetained, m.tallyError(ctx, t, ErrLost))
	case t.Gone():
		return m.tallyError(ctx, t, ErrLost)
	case retain.successor != "":
		return m.tallyError(ctx, t, ErrNoQuorum)
	case q.RetainAs != "":
		return m.tallyError(ctx, t, ErrNotRetained)
	}
	return m.tallyError(ctx, t, ErrNotReleased)
}

// awaitCleanupIfEnded waits for the slower nodes after a release whose context has ended, because the program is probably
// about to exit.
func awaitCleanupIfEnded(ctx context.Context) {
	if ctx.Err() != nil {
		scope.AwaitCleanup(ctx)
	}
}

// endHold stops the renewal of l, and cancels the context that Do, Lead or Hold has created for l. The first result
// reports whether l was released before. The second is false if the Mutex has acquired the lock again with the same
// value. The caller must then not delete the key, which now belongs to the new lock.
func (l *lease) endHold() (repeated, current bool) {
	m := l.mutex
	m.mu.Lock()
	repeated, l.released = l.released, true
	if m.lease != l {
		defer m.mu.Unlock()
		return repeated, m.lease == nil || m.lease.Value != l.Value
	}
	l.held = false // so that a concurrent Extend does not set the key again
	m.freed = l.Lanes
	r := l.renewal
	if r != nil {
		r.Finish(errReleased)
		l.renewal = nil
	}
	m.mu.Unlock()
	r.CancelIfOver()
	return repeated, true
}

// remainingMinHold returns how much longer the servers must keep the lock to satisfy WithMinHold. It returns 0 if the
// lock must be released now.
func (l *lease) remainingMinHold() time.Duration {
	m := l.mutex
	if m.minHold == 0 {
		return 0
	}
	// Use the monotonic clock: a jump of the wall clock could release the lock too early, and another client would
	// repeat the work. The monotonic clock can stop while the machine is suspended. That does little harm here: after a
	// long suspension, the lock would have expired, and this code would not run.
	rest := m.minHold - m.machine.Now().Sub(l.acquired)
	if rest < time.Millisecond { // the shortest expiry of a key is a millisecond
		return 0
	}
	return rest
}
