package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// errFunction is the error of a function that fails.
var errFunction = errors.New("the function failed")

// The function type represents the work that a client does while it holds a lock through Do, Hold or Lead. The world's
// mu guards all fields that change.
type function struct {
	client  *client
	mutex   *mutex
	method  method
	try     *try
	ctx     context.Context
	started time.Duration

	cancelled  time.Duration // when its context was cancelled, or never
	lastValid  time.Duration // when the Err method of its context last returned nil
	returned   time.Duration // when the function returned, or never
	until      time.Duration // the lock's expiry time, recorded when ctx was cancelled or the function returned
	cancelBy   time.Duration // the deadline for cancelling ctx once too few nodes have the key; until then, never
	hadTimeout bool          // an action had a timeout, so the client may not have waited for all answers
	unlocked   bool          // the function or another worker has unlocked the Mutex
	err        error
	cause      error // why the context was cancelled before the function returned; nil if it was not cancelled
}

// runFunctionCycle runs a cycle that acquires the lock with Do, Hold or Lead. While the client holds the lock, a
// function performs the actions of the cycle. The function returns early if its context is cancelled.
func (c *client) runFunctionCycle(worker int, cy *cycle) {
	latest, option := c.newMutexes(worker, cy)
	ctx, cancel := latest().withTimeout(cy.timeout)
	if cy.ending == unlockCancelled && cy.timeout == 0 {
		ctx, cancel = context.WithCancel(ctx)
	}
	defer cancel()
	start := c.beginCall(cy.method.String(), cy.key())
	latest().beginLock(ctx, false)
	var f *function
	delayed := false // the latest attempt of Lead has had a delay, but no function
	nextAttempt := func() {
		switch {
		case f != nil:
			start = c.checkLeadsAgain(f, latest())
		case delayed:
			start = c.attemptStart(latest())
		}
		f, delayed = nil, false
	}
	beginDelay := func() {
		nextAttempt()
		c.beginDelay(ctx, latest(), start)
		delayed = true
	}
	fn := func(fnCtx context.Context) error {
		if latest().delay == nil {
			nextAttempt()
		}
		delayed = false
		if f = c.startFunction(ctx, fnCtx, latest(), cy.method, start); f == nil {
			return nil
		}
		f.mutex.publish()
		stop := context.AfterFunc(fnCtx, f.recordCancelled)
		defer stop()
		c.runActions(f, cy, cancel)
		if cy.stopTime > 0 && fnCtx.Err() != nil {
			time.Sleep(cy.stopTime)
		}
		// Sleep briefly, so that the client sends the commands of its latest call before it releases the lock.
		time.Sleep(jitter(cy.key() + 5))
		return f.finish(cy.result)
	}
	locker, name := c.lockers[latest().epoch], lockNames[latest().lock]
	panicked, err := catchPanic(func() error {
		switch cy.method {
		case byHold:
			held, err := locker.Hold(ctx, name, option)
			if err != nil {
				return err
			}
			fn(held.Context())
			return held.Release()
		case byLead:
			return locker.Lead(ctx, name, fn, option, c.onDelay(beginDelay))
		}
		return locker.Do(ctx, name, fn, option)
	})
	// Handle the case that Lead lost the lock and then failed to acquire it again.
	if f != nil && cy.method == byLead && notAcquired(err) && !c.isKilled() && c.world.judge.lockLost(f) {
		nextAttempt()
	}
	if delayed && latest().delay == nil {
		nextAttempt()
	}
	c.finishFunctionCycle(ctx, latest(), cy, f, start, err, panicked)
}

// checkLeadsAgain is called when Lead tries to acquire the lock again. It checks that the previous function f has
// returned, and that f had lost the lock. The second argument is the Mutex of the new attempt. The result is the time
// at which Lead began to wait for the lock.
func (c *client) checkLeadsAgain(f *function, next *mutex) time.Duration {
	lost := c.world.judge.lockLost(f)
	w := c.world
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case f.returned == never:
		w.judge.report(ruleResult, "%s's Lead tries to acquire the lock again, but the function under %s has not returned", c.name, f.mutex.Value())
	case !lost:
		w.judge.report(ruleResult, "%s's Lead tries to acquire the lock again (value of the Mutex: %s), but has not lost %s", c.name, f.mutex.Value(), f.try.value)
	}
	f.try.unlocked, f.try.ended = true, min(f.try.ended, f.returned)
	w.judge.resultLost(history.Call{Client: c.name, Name: lockNames[f.mutex.lock], Value: f.try.value, Op: history.Unlock, Start: f.returned, End: w.now()})
	return next.waitsSince()
}

// attemptStart is like [mutex.waitsSince], for callers that do not hold the world's mu.
func (c *client) attemptStart(m *mutex) time.Duration {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	return m.waitsSince()
}

// waitsSince returns when Lead began to wait for the lock with m.
func (m *mutex) waitsSince() time.Duration {
	if m.firstTry == 0 { // the Mutex has not tried to acquire the lock yet
		return m.client.world.now()
	}
	return m.firstTry
}

// catchPanic calls f. It returns the error of f, or the value of a panic in f.
func catchPanic(f func() error) (panicked any, err error) {
	defer func() { panicked = recover() }()
	return nil, f()
}

// startFunction records that Do, Hold or Lead has acquired the lock, and that the function begins. It returns nil if
// the client was killed.
func (c *client) startFunction(ctx, fnCtx context.Context, m *mutex, method method, start time.Duration) *function {
	value := m.Value()
	if redlatch.FromContext(fnCtx) != m.Mutex {
		c.world.judge.lockAndReport(ruleResult, "the function's context belongs to another Mutex")
	}
	if m.delay != nil {
		if !c.endDelay(m) {
			return nil
		}
	} else if !c.finish(ctx, m, history.Call{Value: value, Op: history.Lock, OK: true, Start: start}, nil) {
		return nil
	}
	w := c.world
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.judge.tries[value]
	f := &function{client: c, mutex: m, method: method, try: t, ctx: fnCtx, started: w.now(), cancelled: never, lastValid: w.now(), returned: never, cancelBy: never - slack, unlocked: t.unlockedByOther}
	w.judge.functionStarted(f)
	return f
}

// recordCancelled records that the function's context was cancelled before the function returned. Further calls have no
// effect.
func (f *function) recordCancelled() {
	w := f.client.world
	cause := context.Cause(f.ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.returned != never || f.cancelled != never {
		return
	}
	f.cancelled = w.now()
	if w.log != nil {
		w.logEvent(f.cancelled, f.client.name, "context cancelled: %v", cause)
	}
	w.judge.contextCancelled(f, cause)
}

// runActions performs the actions of the cycle. If cy.ending requires it, runActions then calls cancel or unlocks the
// Mutex. It returns early if the function's context is cancelled.
func (c *client) runActions(f *function, cy *cycle, cancel context.CancelFunc) {
	m := f.mutex
	for i := range cy.actions {
		a := &cy.actions[i]
		if !f.sleep(a.after, a.key()) || !c.owns(m, f.try.value) {
			return
		}
		ctx, cancel := m.withTimeout(a.timeout)
		f.hadTimeout = f.hadTimeout || a.timeout > 0
		if a.op == history.Extend { // only the drop-in has Valid
			c.call(ctx, m, f.try.value, history.Extend, m.Extend)
		}
		cancel()
	}
	if !f.sleep(cy.workTime, cy.key()+2) {
		return
	}
	switch cy.ending {
	case unlockCancelled:
		cancel()
	case unlockLate:
		f.sleep(c.spec.expiry+c.spec.expiry/4, cy.key()+1)
	case unlockTwice:
		if !c.spec.shared && !c.isKilled() {
			c.world.mu.Lock()
			f.unlocked = true
			c.world.mu.Unlock()
			c.call(m.context(), m, f.try.value, history.Unlock, m.Unlock)
		}
	}
}

// sleep waits for the duration d, or until the function's context is cancelled. It reports whether the function should
// keep working.
func (f *function) sleep(d time.Duration, key uint64) bool {
	if d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-f.ctx.Done():
		}
	}
	f.client.waitIfPaused(key)
	err := f.ctx.Err() // after a pause, the function must check its context first
	w := f.client.world
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case f.client.killed:
		return false
	case err == nil:
		f.lastValid = w.now()
		w.judge.checkStillValid(f)
		f.try.until = f.validUntil()
		w.judge.checkValidityStart(f)
	}
	return err == nil
}

// validUntil returns the time at which the function's lock expires, according to the Mutex. The caller holds the
// world's mu.
func (f *function) validUntil() time.Duration {
	if f.mutex.Value() != f.try.value {
		return f.try.until
	}
	return f.client.clock.timeOf(f.started, f.mutex.Until())
}

// finish records that the function ends. It returns the function's error, or panics with it.
func (f *function) finish(result functionResult) error {
	w := f.client.world
	ended, cause := f.ctx.Err() != nil, context.Cause(f.ctx)
	if ended {
		f.recordCancelled() // context.AfterFunc also calls this method, but its goroutine may not have run yet
	}
	w.mu.Lock()
	if ended {
		f.cause = cause
	}
	f.returned = w.now()
	if f.try.untilAtCall = f.validUntil(); !f.unlocked {
		f.try.unlockBegins(f.returned)
	}
	switch result {
	case fails:
		f.err = errFunction
	case panics:
		f.err = fmt.Errorf("panic: %w", errFunction)
	}
	w.judge.functionReturned(f)
	w.mu.Unlock()
	if result == panics {
		panic(f.err)
	}
	return f.err
}

// notAcquired reports whether err means that the lock was not acquired.
func notAcquired(err error) bool {
	if errors.Is(err, redlatch.ErrLost) || errors.Is(err, redlatch.ErrMaxHold) {
		return false
	}
	for _, reason := range []error{redlatch.ErrTaken, redlatch.ErrNoQuorum, redlatch.ErrClosed, context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, reason) {
			return true
		}
	}
	return false
}

// finishFunctionCycle records and checks the result of Do, Hold or Lead.
func (c *client) finishFunctionCycle(ctx context.Context, m *mutex, cy *cycle, f *function, start time.Duration, err error, panicked any) {
	w := c.world
	if f == nil && c.isKilled() { // the client was killed before it acquired a lock
		return
	}
	if f == nil {
		if err == nil {
			w.judge.lockAndReport(ruleResult, "Do returned nil without running the function")
			return
		}
		if m.delay == nil {
			c.finish(ctx, m, history.Call{Op: history.Lock, Start: start}, err)
		}
		late := (c.spec.hookPause > 0 || m.delay != nil) && errors.Is(err, redlatch.ErrLost) // the lock was lost before the function
		if !late && !notAcquired(err) {
			w.judge.lockAndReport(ruleResult, "Do did not acquire the lock, and returned an unexpected error: %v", err)
		}
		return
	}
	if f.ctx.Err() == nil {
		w.judge.lockAndReport(ruleCancelsContext, "%s's %v of %s has returned, but the function's context is not cancelled", c.name, f.method, f.try.value)
	}
	w.judge.checkResult(f, cy.result, err, panicked)
	call := history.Call{Client: c.name, Name: lockNames[m.lock], Value: f.try.value, Op: history.Unlock, Start: f.returned}
	if f.unlocked { // the function or another worker has called Unlock, so err says nothing about the release
		w.mu.Lock()
		defer w.mu.Unlock()
		w.judge.resultLost(call)
		return
	}
	call.OK = panicked == nil && !errors.Is(err, redlatch.ErrNotReleased) && !errors.Is(err, redlatch.ErrNotRetained) && !errors.Is(err, redlatch.ErrLost)
	expired := f.validUntil() <= w.now() // if the lock has expired, the nodes need not confirm its release
	c.finishUnlock(m, call, err, cy.method != byHold || panicked != nil || expired)
	if cy.minHold > 0 && err == nil && panicked == nil {
		w.judge.lockRetained(f, cy.minHold)
	}
}
