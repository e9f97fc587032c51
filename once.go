package redlatch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/standby"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/scope"
)

// minOnce is the shortest duration of Once. A standby must see the retained key within that time.
const minOnce = time.Second

// errUnfinished is the error of a job that was told to stop. Such a job often returns nil.
var errUnfinished = errors.New("the job has returned after its context had ended, so it does not count as finished")

// Once runs a job in one of the replicas that call Once with the same name, as at the tick of a schedule. That replica runs
// the job like [Locker.Do]. The others stand by until the job has finished. If it fails, is stopped, or loses the lock, or if
// its process dies, a standby runs it. So a nil error means that the job has succeeded, here or elsewhere. The result ran
// tells whether this call has called job.
//
// A success covers the calls that begin before the job ends, or within the duration d after the successful call began. They
// return false and nil, and hooks receive a [Skipped] event. A later call is a new tick, and runs the job at once. The duration
// must be at least a second, and longer than the replicas start apart. Half the period is a good choice.
//
// The servers retain the lock for that time, and a little longer for the standbys. If a restart or a failover loses the
// retained key, each replica that has run or skipped the job sets it again, until its Locker is closed.
//
// Runs do not overlap, under the conditions of Do. In rare cases, a finished job runs again: see "Repeated jobs" in
// docs/limits.md.
//
// A standby polls about every 2 s. If it takes over from another replica, it holds the lock for one expiry before the job
// begins, because that replica may still be working. On a server that has just started, Once begins like [Locker.Lead].
//
// Once returns a panic of the job as an error, with the stack. A standby that has seen two replicas die in the job does not run
// it. That call returns an error, and so do all others for the rest of its duration. A replica that stops in order does not count.
//
// All replicas must use the same expiry. A key that lasts longer may mark a job that another program has finished, so the call
// ends at once with [ErrTaken].
//
// A call stands by until ctx ends, or until the limit of its own [WithMaxWait]. The error then matches [ErrTaken], or
// [ErrNoQuorum] in an outage. Pass one period as that limit, or calls pile up while the job keeps failing. A limit from
// [Locker.With] does not apply.
//
// A job that returns nil after its context has ended has not finished, and the error matches the error of that context. To let
// a job finish through a shutdown, pass a context from [context.WithoutCancel], and call [Locker.Close]. Close ends the calls
// that stand by, and waits for the job.
//
// The other errors are those of Do. With several permits, [WithShared] or [WithValue], Once returns [ErrConfig]. It ignores
// [WithMinHold] and [WithPolling].
func (l *Locker) Once(ctx context.Context, name string, d time.Duration, job func(context.Context) error, options ...Option) (ran bool, err error) {
	m := l.NewMutex(name, slices.Concat([]Option{WithMaxWait(math.MaxInt64)}, options, []Option{WithMinHold(d), asJob})...)
	if job == nil {
		return false, m.failed(errNilFunction)
	}
	_, err = m.do(orBackground(ctx), func(ctx context.Context) error {
		ran = true
		if err := runJob(ctx, job); err != nil || ctx.Err() == nil {
			return err
		}
		return m.failed(append([]error{errUnfinished}, lease.Ended(ctx)...)...)
	})
	if !ran && err == dropin.ErrDone {
		return false, nil
	}
	return ran, err
}

// runJob returns the error of the job, or its panic. Otherwise, each standby would repeat that panic, and die.
func runJob(ctx context.Context, job func(context.Context) error) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case error:
			err = fmt.Errorf("the job has panicked: %w\n\n%s", cause, debug.Stack())
		default:
			err = fmt.Errorf("the job has panicked: %v\n\n%s", cause, debug.Stack())
		}
	}()
	return job(ctx)
}

// standBy implements [Mutex.enter] for Once. It returns dropin.ErrDone if the job has succeeded elsewhere.
func (m *Mutex) standBy(work context.Context, call *scope.CallContext) (*lockContext, error) {
	began := m.terms.Machine.Now()
	if err := m.checkOnce(call); err != nil {
		return nil, m.reportFailure(call, began, false, err)
	}
	s := standby.New(standby.Call{
		Lock: &m.engine, Line: m.locker.line, Reader: m.reader(), Gate: &m.locker.polls, Closed: m.locker.closed,
		Began: began, MaxWait: m.maxWait, Budget: m.budgetWithin,
	})
	for {
		l, err := m.reportStandby(call, began, s.Wait(call))
		if err != nil {
			return nil, err
		}
		d := m.workDelay()
		if s.TakesOver() {
			d = delay{length: max(d.length, m.terms.Expiry), reported: true}
		}
		c, err := newLockContext(work, call, l, d)
		if err == nil {
			c.standby = s
			return c, nil
		}
		if !errors.Is(err, ErrLost) || !s.Pause(call) { // a lock that is lost during the delay leaves the job undone
			return nil, m.addEnd(call, err)
		}
	}
}

// reportStandby calls the hooks for a call that has stood by since the given time, and returns its lock or its error. If the
// call has the lock, the hooks learn nothing of the time before the last poll, which is no contention.
func (m *Mutex) reportStandby(ctx context.Context, began time.Time, r standby.Result) (*acquisition, error) {
	if r.Done {
		scope.WaitForCleanup(ctx)
		m.notify(ctx, Event{Kind: Skipped, Took: m.terms.Machine.Now().Sub(began)})
		return nil, dropin.ErrDone
	}
	l, err := m.accept(r.AcquireResult)
	if err != nil {
		return nil, m.reportAcquire(ctx, began, nil, false, err)
	}
	return l, m.reportAcquire(ctx, r.Polled, l, false, nil)
}

// checkOnce returns the error of a call of Once that must not begin.
func (m *Mutex) checkOnce(ctx context.Context) error {
	switch {
	case m.terms.MinHold < minOnce:
		return m.failed(badConfig("the duration of Once is %v: it must be at least %v, such as half the period of the job", m.terms.MinHold, minOnce))
	case m.terms.Permits > 1, m.terms.Shared, m.Value() != "":
		return m.failed(badConfig("Once does not work with WithPermits, WithShared or WithValue: leave the option out"))
	}
	return m.checkAcquire(ctx)
}

// asJob is the last option of Once.
func asJob(p private.Mutex) {
	mutexOf(p).enterJob = (*Mutex).standBy
	terms := p.Terms()
	terms.Once = true
	terms.Watchful = true
	terms.Polling = lease.Polling{} // Once ignores WithPolling
}
