package redlatch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/line"
	"github.com/redlatch/redlatch/internal/machine"
	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/internal/round"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A lease represents one attempt of a Mutex to acquire its lock. If the attempt succeeds, the lease also represents the
// acquired lock.
type lease struct {
	round.Claim
	mutex *Mutex

	// These fields are set when the lock is acquired, and do not change afterwards.
	id       uint64 // the HoldID of its events; 0 for a lock that comes from WithValue
	fence    uint64 // the fencing token, or 0
	acquired time.Time

	// The fields below are guarded by mutex.mu.
	held  bool             // neither released nor known to be lost
	until machine.Deadline // zero if unknown
	since time.Time        // when the latest successful request to acquire or extend the lock was sent
	hold  *hold            // renews the lock; nil if the lock is not renewed
	ended bool             // an event has reported how long the lock was held

	released bool // a release has begun
}

var _ round.Owner = (*lease)(nil)

// leases is the number of locks that this process has acquired.
var leases atomic.Uint64

// newLease returns a lease with the given value. On each node, the commands of the new lease are sent only after all
// earlier commands with the same value, and after the latest release by this Mutex.
func (m *Mutex) newLease(value string) *lease {
	l := &lease{mutex: m}
	m.mu.Lock()
	defer m.mu.Unlock()
	lanes := m.freed
	if value == m.latest {
		lanes = m.lanes
	}
	if lanes == nil {
		lanes = m.locker.nodes.NewLanes()
	}
	m.latest, m.lanes, m.freed = value, lanes, nil
	l.Claim = round.Claim{Owner: l, Value: value, Lanes: lanes}
	return l
}

// Holds implements [round.Owner].
func (l *lease) Holds() bool {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	return l.held && (l.until.IsZero() || !l.until.Passed(l.mutex.machine.Now()))
}

// Valid implements [round.Owner].
func (l *lease) Valid() bool {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	return !l.until.Passed(l.mutex.machine.Now())
}

// acquire acquires the lock, or fails after the given number of tries. It also reports whether the call had to wait.
func (m *Mutex) acquire(ctx context.Context, tries int) (l *lease, waited bool, err error) {
	switch err := m.ready(ctx); {
	case err != nil:
		return nil, false, err
	case m.locker.isClosed():
		return nil, false, m.failed(ErrClosed)
	}
	if err := m.checkNesting(ctx); err != nil {
		return nil, false, err
	}
	switch {
	case tries == 1 && (m.redsync.Tries == 0 || m.deprecated.tries):
		w := &waitingCall{mutex: m}
		return w.result(m.locker.line.Try(ctx, w, m.machine.N))
	case tries > 1 && (m.redsync.OneValue || m.locker.line.Busy(m.name)):
		return m.wait(ctx, tries, nil, nil)
	}
	if l, err = m.tryLease(); err != nil {
		return nil, false, err
	}
	q := m.request(pool.Acquire, l) // a plain SET NX, which usually succeeds
	if q.Decides = tries == 1; !q.Decides {
		m.expectRetry(&q, m.maxWait)
	}
	o := m.ask(ctx, l, q)
	switch {
	case o.Won:
		return l, false, nil
	case tries == 1 || o.Ended || o.Permanent, q.Patience > 0 && o.Elapsed >= max(m.maxWait, q.Patience):
		return nil, false, m.abort(ctx, l, &o)
	}
	return m.wait(ctx, tries, l, &o)
}

// tryLease returns the lease for a new attempt to acquire the lock, with a newly generated value.
func (m *Mutex) tryLease() (*lease, error) {
	if m.redsync.Generate == nil {
		return m.newLease(m.values.Next()), nil
	}
	value, err := m.redsync.Generate()
	if err == nil && value == "" {
		err = badConfig("the function that generates values has returned an empty value")
	}
	if err != nil {
		return nil, m.failed(err)
	}
	return m.newLease(value), nil
}

// ask requests the lock from the nodes, and evaluates their answers. If the request has failed, some nodes may still
// have set the key, so the caller must release the lock.
func (m *Mutex) ask(ctx context.Context, l *lease, q round.Request) line.Outcome {
	start := m.machine.Now() // read before sending, so that the lock expires here earlier than on the nodes (S3)
	until := m.validUntil(start)
	t, r := m.locker.nodes.Ask(ctx, &l.Claim, q)
	now := m.machine.Now()
	o := line.Outcome{Tally: t, Round: r, Elapsed: now.Sub(start)}
	switch {
	case t.Verdict != quorum.Won:
		o.Err, o.Permanent = m.acquireError(ctx, &t), m.locker.nodes.Permanent(&t)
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
		m.watchGuard(ctx, m.name)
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

// setLease makes l the lock of m, valid between the two given times. If the previous lock of m is still being renewed,
// setLease marks the previous lock as lost.
func (m *Mutex) setLease(l *lease, since time.Time, until machine.Deadline) {
	m.mu.Lock()
	before := m.lease
	m.lease = l
	l.held, l.since, l.until = true, since, until
	var h *hold
	if before != nil {
		h, before.hold = before.hold, nil
		before.held, before.until = false, machine.Deadline{}
		if h != nil {
			h.lose(errReplaced, l.acquired)
		}
	}
	m.mu.Unlock()
	h.cancelIfOver()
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

// A waitingCall is a call that waits for the lock.
type waitingCall struct {
	mutex  *Mutex
	lease  *lease // the lease of the latest attempt
	waited bool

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
	w := &waitingCall{mutex: m, lease: l}
	var claim *round.Claim
	if l != nil {
		claim = &l.Claim
		w.record(first)
	}
	w.end = time.Now().Add(m.maxWait - w.spent)
	if tries == math.MaxInt {
		w.lastTry = w.end
	}
	s := line.Settings{
		Name: m.name, Expiry: m.expiry, Timeout: m.timeout(), Tries: tries, MaxWait: m.maxWait, CustomDelays: m.redsync.Delay != nil,
		Shares: m.redsync.Shares, Random: m.machine.N,
	}
	if m.redsync.OneValue { // other clients may use the same value, so the value cannot identify a client in the queue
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
	if w.lease != nil && m.redsync.OneValue {
		w.lease = m.newLease(w.lease.Value)
		return &w.lease.Claim, nil
	}
	l, err := m.tryLease()
	if err != nil {
		return nil, err
	}
	w.lease = l
	return &l.Claim, nil
}

func (w *waitingCall) Request(op pool.Op) round.Request { return w.mutex.request(op, w.lease) }

func (w *waitingCall) Acquire(ctx context.Context, q round.Request) line.Outcome {
	q.Spend(w.spent - min(w.spent, max(0, time.Until(w.lastTry))))
	w.mutex.expectRetry(&q, time.Until(w.end))
	o := w.mutex.ask(ctx, w.lease, q)
	w.record(&o)
	return o
}

// record updates w.spent after a try.
func (w *waitingCall) record(o *line.Outcome) {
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
	return w.mutex.failed(reasons...)
}

func (w *waitingCall) ReportWait(ctx context.Context, last error) {
	w.waited = true
	w.mutex.notify(ctx, Event{Kind: Waiting, Err: last})
}

func (w *waitingCall) RetryDelay(try int) time.Duration { return w.mutex.retryDelay(try) }

// extend extends the lock l, and returns the time until which the lock is then valid. The new expiry is measured from
// the "start" argument, a time that the caller must read before this call.
func (m *Mutex) extend(ctx context.Context, l *lease, start time.Time, patience time.Duration) (machine.Deadline, error) {
	m.mu.Lock()
	old, held := machine.Deadline{}, l != nil && l.held
	if held {
		old = l.until
	}
	m.mu.Unlock()
	switch {
	case !held:
		return machine.Deadline{}, m.failed(ErrNotHeld)
	case !old.IsZero() && old.Passed(start): // an expired lock must not be extended (S11)
		return machine.Deadline{}, m.failed(ErrLost, dropin.ErrExpired)
	}
	until := m.validUntil(start)
	q := m.request(pool.Extend, l)
	q.Patience = patience
	t, _ := m.locker.nodes.Ask(ctx, &l.Claim, q)
	if t.Verdict != quorum.Won {
		err := m.extendError(ctx, &t)
		err = setOp(pool.Extend, err) // before l.lose passes err to other goroutines
		if t.Gone() {
			l.lose(err)
		}
		return machine.Deadline{}, err
	}
	if err := l.prolong(start, until); err != nil {
		return machine.Deadline{}, m.failed(err)
	}
	m.registerConfiguration(ctx, start)
	return until, nil
}

// reacquire acquires an expired lock again, unless another client holds it: see [dropin.Mutex].
func (m *Mutex) reacquire(ctx context.Context, lost error) error {
	m.mu.Lock()
	old := m.lease
	expired := old != nil && old.held && !old.until.IsZero() && old.until.Passed(m.machine.Now())
	if expired {
		m.freed = old.Lanes // so that each node deletes the old key before it is asked for the lock again
	}
	m.mu.Unlock()
	if !expired {
		return lost
	}
	q := m.request(pool.Release, old) // the nodes keep the key slightly beyond old.until, so it may still exist
	// The key is about to expire, so the call keeps its patience for the acquire.
	q.HandOver, q.Patience = true, m.patience(0)
	m.locker.nodes.Ask(ctx, &old.Claim, q)
	l, err := m.lock(ctx, 1)
	if err != nil {
		return err
	}
	m.mu.Lock()
	unlocked := old.released
	m.mu.Unlock()
	if unlocked { // Unlock was called meanwhile
		m.unlock(ctx, l, 0)
		return lost
	}
	return nil
}

// extendError returns an error that tells why the nodes have not extended the lock.
func (m *Mutex) extendError(ctx context.Context, t *round.Tally) error {
	if t.Gone() {
		return m.tallyError(ctx, t, ErrLost)
	}
	return m.tallyError(ctx, t, ErrNoQuorum)
}

// lose marks the lock as lost if it is being renewed, and stops the renewals. It is called with the error of an attempt
// to extend the lock, after that attempt found the key on too few nodes.
func (l *lease) lose(reason error) {
	l.mutex.mu.Lock()
	h := l.hold
	if h != nil {
		l.held = false
		h.lose(reason, l.mutex.machine.Now())
	}
	l.mutex.mu.Unlock()
	h.cancelIfOver()
}

// prolong records that a quorum has extended the lock, which is now valid between the two given times. It fails if the
// lock was lost or released meanwhile.
func (l *lease) prolong(start time.Time, until machine.Deadline) error {
	l.mutex.mu.Lock()
	defer l.mutex.mu.Unlock()
	now := l.mutex.machine.Now() // read after the last answer
	switch {
	case !l.held:
		return errReleased
	case !l.until.IsZero() && l.until.Passed(now), until.Passed(now): // the answers have arrived too late (S11)
		return fmt.Errorf("%w: %w", ErrLost, errTooLate)
	case !start.Before(l.since): // skip the update if an Extend that started later has already succeeded
		l.until, l.since = until, start
		if l.hold != nil {
			l.hold.renewed()
		}
	}
	return nil
}

// release releases the lock l. If the given duration is not 0, the servers instead keep the lock for that long.
func (m *Mutex) release(ctx context.Context, l *lease, retain time.Duration) error {
	if err := m.releasable(l); err != nil {
		return m.failed(err)
	}
	patience := l.patience(node.MaxPatience)
	timeout := max(m.timeout(), patience)
	if ctx.Err() != nil { // wait briefly for the nodes, because the program may exit when this call returns
		timeout = minUnlockWait
	}
	repeated, current := l.endHold() // this cancels ctx if ctx comes from Do, Lead or Hold for this lock
	if !current {
		return m.failed(ErrNotHeld)
	}
	waitCtx := ctx
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		waitCtx, cancel = context.WithTimeout(context.WithoutCancel(ctx), timeout)
		defer cancel()
	}
	q := m.request(pool.Release, l)
	q.HandOver, q.Next, q.Reused = !m.redsync.Shares || m.locker.line.HandsOver(m.name), l.Next, l.Reused
	// If this client had to wait for the lock, it may still be in the wait queues of some nodes, and the release must
	// remove it from them. A single node needs no such cleanup: it removed the client when it granted the lock.
	q.Again, q.RollCall = l.Queued && !m.locker.nodes.Direct, l.Overtook
	q.Final = m.guard == 0
	q.Patience, q.Shared = patience, q.Shared || l.id == 0 // the origin of a value from WithValue is unknown
	if retain > 0 {
		q.RetainAs, q.RetainUntil = m.values.Retained(), time.Now().Add(retain)
	}
	t, r := m.locker.nodes.Ask(waitCtx, &l.Claim, q)
	m.locker.line.Released(l.Value)
	if t.Verdict != quorum.Won {
		// A driver can return context.DeadlineExceeded slightly before waitCtx ends.
		t.Ended = t.Ended || waitCtx != ctx && t.Unknown != 0 && !t.Taken()
		return m.releaseError(ctx, &t, l, q, repeated)
	}
	retained := retain == 0 || l.Valid()
	if r != nil { // wait briefly for slightly slower nodes, because the program may exit when this call returns
		r.WaitForPeers(waitCtx, &t)
	}
	if !retained {
		return m.failed(ErrNotRetained, errTooLate)
	}
	return nil
}

// releaseError returns an error that tells why the nodes have not confirmed the release request q. The "repeated"
// argument is true if l was released before.
func (m *Mutex) releaseError(ctx context.Context, t *round.Tally, l *lease, q round.Request, repeated bool) error {
	switch {
	case t.Gone() && repeated:
		return m.tallyError(ctx, t, ErrNotHeld)
	case t.Gone() && q.RetainAs != "":
		// The lock is lost, but some nodes might have agreed to keep it for WithMinHold. Delete their keys, so that
		// another client can do the work. The deletion goes through the same command queues (l.Lanes) as the request to
		// keep the lock, and therefore cannot overtake that request.
		c := round.Claim{Owner: l, Value: q.RetainAs, Lanes: l.Lanes}
		q.Value, q.RetainAs = q.RetainAs, ""
		m.locker.nodes.Abort(ctx, &c, q, t, time.Now(), true)
		return m.failed(ErrNotRetained, m.tallyError(ctx, t, ErrLost))
	case t.Gone():
		return m.tallyError(ctx, t, ErrLost)
	case q.RetainAs != "":
		return m.tallyError(ctx, t, ErrNotRetained)
	}
	return m.tallyError(ctx, t, ErrNotReleased)
}

// minUnlockWait is how long Unlock waits for the nodes if its context has already ended.
const minUnlockWait = 20 * time.Millisecond

// endHold stops the renewals of l, and cancels the context that Do, Lead or Hold has created for l. The first result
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
	h := l.hold
	if h != nil {
		h.finish(errReleased)
	}
	m.mu.Unlock()
	h.cancelIfOver()
	return repeated, true
}

// request returns the request that acquires, extends, releases or checks l.
func (m *Mutex) request(op pool.Op, l *lease) round.Request {
	q := round.Request{
		Request: pool.Request{Op: op, Name: m.name, Value: l.Value, Expiry: m.keyExpiry(), Timeout: m.timeout()},
		Restore: m.redsync.SetNXOnExtend, RestoreGuard: m.guard,
		Patience: m.patience(node.MaxPatience), Shared: m.redsync.OneValue,
	}
	if m.redsync.Shuffle {
		q.First = int(m.machine.N(time.Duration(len(m.locker.nodes.All))))
	}
	switch op {
	case pool.Acquire:
		q.Patience = m.patience(min(node.MaxPatience, m.validity()-m.grace))
		q.Reused, q.Guard, q.Fenced = m.redsync.OneValue, m.guard, m.fenced
	case pool.Extend:
		q.Fence = l.fence
	}
	return q
}
