package redlatch

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/pool"
)

// A waitingCall is a call that waits for the lock.
type waitingCall struct {
	mutex  *Mutex
	lease  *lease  // the lease of the latest attempt
	permit *permit // the permit for the next attempt; nil for a plain lock
	span   line.Span
	waited bool
	silent []error // a NodeError for each node that was silent when the context ended a request

	// A call has one Patience for consecutive tries that reach no quorum. If only time limits the tries, a try may also
	// use the time until lastTry, so that a long wait can still succeed on a slow server.
	spent   time.Duration // the duration of these tries
	end     time.Time     // when the maximum wait ends; zero for a call that does not wait
	lastTry time.Time     // when the maximum wait ends; zero if the number of tries is limited
}

var _ line.Lock = (*waitingCall)(nil)

// wait waits for the lock. If the call has already made an attempt, the last two arguments are that attempt's lease and
// outcome. Otherwise both are nil.
func (m *Mutex) wait(ctx context.Context, tries int, l *lease, first *line.Outcome) (*lease, bool, error) {
	return (&waitingCall{mutex: m, lease: l}).wait(ctx, tries, first)
}

// wait implements [Mutex.wait].
func (w *waitingCall) wait(ctx context.Context, tries int, first *line.Outcome) (*lease, bool, error) {
	m := w.mutex
	var claim *round.Claim
	var elapsed time.Duration
	if w.lease != nil {
		claim, elapsed = &w.lease.Claim, first.Elapsed
		w.lease.span = &w.span
		w.record(first)
	}
	w.span = m.locker.line.SpanOf(ctx, m.key, elapsed)
	w.end = time.Now().Add(m.maxWait - w.spent)
	if tries == math.MaxInt {
		w.lastTry = w.end
	}
	s := line.Settings{
		Name: m.key, Span: w.span, Expiry: m.expiry, Timeout: m.timeout(), Tries: tries, MaxWait: m.maxWait,
		CustomDelays: m.hasCustomDelays(), KeepsValue: m.generatesValues(), Shares: m.yieldsToPollers(), Random: m.machine.N,
		FailFast: m.failsFast(), Patience: m.patience(node.MaxPatience),
	}
	if m.shared {
		s.Readers = min(maxReaderSeats, m.locker.connections())
	}
	if m.reusesValues() { // other clients may use the same value, so the value cannot identify a client in the queue
		return w.result(m.locker.line.Poll(ctx, w, s))
	}
	return w.result(m.locker.line.Wait(ctx, w, s, claim, first))
}

func (w *waitingCall) result(err error) (*lease, bool, error) {
	if err != nil {
		return nil, w.waited, err
	}
	return w.lease, w.waited, nil
}

func (w *waitingCall) Claim() (*round.Claim, error) {
	m := w.mutex
	if w.lease != nil && m.reusesValues() {
		return &w.lease.Claim, nil // its ledger shows where an earlier try may have left a key
	}
	l, err := m.tryLease()
	if err != nil {
		return nil, err
	}
	w.lease, l.permit, l.span = l, w.permit, &w.span
	return &l.Claim, nil
}

func (w *waitingCall) Request(op pool.Op) request.Request { return w.mutex.request(op, w.lease) }

func (w *waitingCall) Acquire(ctx context.Context, q request.Request) line.Outcome {
	spent := w.spent - min(w.spent, max(0, time.Until(w.lastTry)))
	spendable := max(0, q.Patience-w.mutex.locker.reach())
	q = q.After(&q, min(spent, spendable))
	w.mutex.expectRetry(&q, time.Until(w.end))
	o := w.mutex.ask(ctx, w.lease, &q)
	w.record(&o)
	return o
}

// record updates w.spent and w.silent after a try.
func (w *waitingCall) record(o *line.Outcome) {
	w.silent = nodeErrors(&o.Tally, o.Silent)
	if w.spent = min(w.spent+o.Elapsed, node.MaxPatience); !o.Unreachable() {
		w.spent = 0
	}
}

func (w *waitingCall) Abort(ctx context.Context, o *line.Outcome) error {
	return w.mutex.abort(ctx, w.lease, o)
}

func (w *waitingCall) Failed(ctx context.Context, last error) error {
	reasons := []error{ErrClosed}
	if ctx.Err() != nil {
		reasons = ended(ctx)
	}
	if errors.Is(last, ErrTaken) { // omit the name of the holder, because another client may hold the lock by now
		last = ErrTaken
	}
	if last != nil {
		reasons = append(reasons, last)
	}
	if ctx.Err() != nil && !errors.Is(last, ErrNoQuorum) {
		if silent := w.silence(ctx); silent != nil {
			reasons = append(append(reasons, ErrNoQuorum), silent...)
		}
	}
	return w.mutex.failed(reasons...)
}

// silence returns an error for each silent node, if the call has needed these nodes when ctx ended. Otherwise, it returns
// nil. A call that has waited behind other goroutines has sent no request of its own.
func (w *waitingCall) silence(ctx context.Context) []error {
	if w.silent != nil {
		return w.silent
	}
	silent := w.mutex.silentNodes(ctx)
	for _, err := range silent {
		e := err.(*NodeError)
		w.mutex.reportNode(ctx, e.Node, pool.Acquire, e.Err)
	}
	return silent
}

func (w *waitingCall) ReportWait(ctx context.Context, last error) {
	w.waited = true
	w.mutex.notify(ctx, Event{Kind: Waiting, Err: last})
}

func (w *waitingCall) RetryDelay(try int) time.Duration { return w.mutex.retryDelay(try) }
