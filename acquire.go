package redlatch

import (
	"context"

	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/lock/machine"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// acquire acquires the lock, or fails after the given number of tries. It also reports whether the call had to wait.
func (m *Mutex) acquire(ctx context.Context, tries int) (l *lease, waited bool, err error) {
	if err := m.admit(ctx); err != nil {
		return nil, false, err
	}
	switch {
	case m.permits > 1:
		return m.acquirePermit(ctx, tries)
	case tries == 1 && m.resolvesSplitVotes():
		return m.try(ctx, true)
	case m.shared: // waiting goroutines do not show that a reader must wait
	case tries > 1 && (m.reusesValues() || m.locker.line.Busy(m.key)):
		return m.wait(ctx, tries, nil, nil)
	}
	if l, err = m.tryLease(); err != nil {
		return nil, false, err
	}
	q := m.request(pool.Acquire, l) // a plain SET NX, which usually succeeds
	q.Explain = m.shared            // a reader runs a script in any case
	if q.Decides = tries == 1; !q.Decides {
		m.expectRetry(&q, m.maxWait)
	}
	o := m.ask(ctx, l, &q)
	switch {
	case o.Won:
		return l, false, nil
	case tries == 1 || o.Ended || o.Permanent, q.Patience > 0 && o.Elapsed >= max(m.maxWait, q.Patience):
		return nil, false, m.abort(ctx, l, &o)
	}
	return m.wait(ctx, tries, l, &o)
}

// try acquires the lock without waiting for a holder. If last is true, the call makes no further try.
func (m *Mutex) try(ctx context.Context, last bool) (*lease, bool, error) {
	w := &waitingCall{mutex: m}
	_, err := m.locker.line.Try(ctx, w, m.machine.N, last)
	return w.result(err)
}

// admit returns an error if a call with the given context must not try to acquire the lock.
func (m *Mutex) admit(ctx context.Context) error {
	switch err := m.ready(ctx); {
	case err != nil:
		return err
	case m.locker.isClosed():
		return m.failed(ErrClosed)
	}
	return m.checkNesting(ctx)
}

// ask requests the lock from the nodes, and evaluates their answers. If the request has failed, some nodes may still
// have set the key, so the caller must release the lock.
func (m *Mutex) ask(ctx context.Context, l *lease, q *request.Request) (o line.Outcome) {
	start := m.machine.Now() // read before sending, so that the lock expires here earlier than on the nodes (S3)
	until := m.validUntil(start)
	o.Tally, o.Round = m.locker.nodes.Ask(ctx, &l.Claim, *q)
	t, now := &o.Tally, m.machine.Now()
	o.Elapsed = now.Sub(start)
	switch {
	case t.Verdict != quorum.Won:
		o.Err, o.Permanent = m.acquireError(ctx, t), m.locker.nodes.Permanent(t)
	case until.Passed(now): // a majority has granted the lock, but its validity is over (S6)
		o.Err = m.failed(ErrNoQuorum, errTooLate)
	default:
		l.Next, l.fence = t.Next(), t.Fence()
		if o.Err = m.raiseFence(ctx, l, &o, until); o.Err == nil {
			o.Won = true
			l.id, l.acquired = leases.Add(1), now
			m.setLease(l, start, until)
			m.registerConfiguration(ctx, start)
		}
	}
	if m.guard > 0 && !o.Permanent && t.Replied() { // only then have all hooks of the client read the context
		m.watchGuard(ctx, m.key)
	}
	o.Err = setOp(pool.Acquire, o.Err)
	return o
}

// raiseFence makes sure that every later holder receives a greater fencing token than l has. The argument o is the
// outcome of the request that acquired the lock.
func (m *Mutex) raiseFence(ctx context.Context, l *lease, o *line.Outcome, until machine.Deadline) error {
	if l.fence == 0 {
		return nil
	}
	t, behind := m.locker.nodes.RaiseFence(ctx, &l.Claim, m.request(pool.Extend, l), &o.Tally, o.Round)
	reasons := []error{ErrNoQuorum}
	switch {
	case t.Verdict == quorum.Won && !until.Passed(m.machine.Now()): // the clock is read after the last answer (S6)
		return nil
	case t.Verdict == quorum.Won:
		return m.failed(ErrNoQuorum, errTooLate)
	case t.Ended:
		o.Ended, reasons = true, ended(ctx)
		if t.Silent != 0 {
			reasons = append(reasons, ErrNoQuorum)
		}
	}
	return m.failed(append(append(reasons, errNotRaised), nodeErrors(&t, behind)...)...)
}

func (m *Mutex) acquireError(ctx context.Context, t *round.Tally) error {
	if t.Taken() {
		return m.tallyError(ctx, t, ErrTaken)
	}
	if m.locker.nodes.Permanent(t) {
		return m.tallyError(ctx, t, errPermanent)
	}
	return m.tallyError(ctx, t, ErrNoQuorum)
}

// abort deletes the keys that a failed attempt may have set on the nodes, and returns the error of the attempt.
func (m *Mutex) abort(ctx context.Context, l *lease, o *line.Outcome) error {
	until := round.RemainingDeadline(m.timeout(), o.Elapsed)
	m.locker.nodes.Abort(ctx, &l.Claim, m.request(pool.Release, l), &o.Tally, until, l.Queued)
	if o.Round != nil && o.Verdict != quorum.Won {
		o.Round.WaitForRemaining(ctx, &o.Tally, until)
		return setOp(pool.Acquire, m.acquireError(ctx, &o.Tally))
	}
	return o.Err
}
