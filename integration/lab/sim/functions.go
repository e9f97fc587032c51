package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// clockCheckInterval is the interval at which a Locker checks the wall clock. This check is necessary because timers
// stand still while the machine is suspended.
const clockCheckInterval = 100 * time.Millisecond

// functionStarted records that a function begins.
func (j *judge) functionStarted(f *function) {
	f.try.function = f
	j.functions = append(j.functions, f)
}

// hasActiveFunction reports whether a function is still running under the lock that t acquired, with a context that is
// not cancelled. The judge counts such a function as the holder of the lock.
func (t *try) hasActiveFunction() bool {
	return t.function != nil && t.function.returned == never && t.function.cancelled == never
}

// contextCancelled is called when the context of a function is cancelled. It checks that the cause of the cancellation
// is correct.
func (j *judge) contextCancelled(f *function, cause error) {
	f.until = f.validUntil()
	if f.client.killed {
		return
	}
	j.checkValidityStart(f)
	switch {
	case errors.Is(cause, redlatch.ErrLost):
		j.lostLocks++
		lockedAgain := f.mutex.Value() != f.try.value // the Mutex was locked again
		if f.cancelled+slack < f.until && !lockedAgain && !j.quorumLost(f) {
			j.report(ruleKeepsContext, "%s's context was cancelled at %v because %s was lost, but the lock is valid until %v: %v", f.client.name, f.cancelled, f.try.value, f.until, cause)
		}
		if !j.quorumLost(f) {
			j.checkLossNeeded(f)
		}
	case errors.Is(cause, redlatch.ErrMaxHold):
		if end := f.maxHoldEnd(); f.cancelled < end-slack {
			j.report(ruleKeepsContext, "%s's context was cancelled at %v because of WithMaxHold, but %s may be held until %v", f.client.name, f.cancelled, f.try.value, end)
		}
	}
	j.checkRenewed(f, f.cancelled)
	j.checkCancelledInTime(f, f.cancelled)
}

// maxHoldEnd returns the time until which WithMaxHold allows the function to hold the lock. Without this option, it
// returns the constant "never".
func (f *function) maxHoldEnd() time.Duration {
	c := f.client
	if c.spec.maxHold == 0 {
		return never
	}
	return c.clock.timeOf(f.started, c.clock.read(f.started).Add(c.spec.maxHold))
}

// quorumLost reports whether fewer than a quorum of nodes still have the key of f's lock. A node counts as having lost
// the key if it has answered no to a request to extend or release the lock. For a Locker's only node, so does an
// answer to the heartbeat.
func (j *judge) quorumLost(f *function) bool {
	if j.deniedAt(f) != never {
		return true
	}
	remaining := quorum.First(len(j.world.servers))
	for _, a := range f.try.answers {
		if (a.op == protocol.Extend || a.op == protocol.Release) && a.no {
			remaining &^= 1 << a.node
		}
	}
	return !f.mutex.rule().won(remaining)
}

// deniedAt returns when the only node has told the heartbeat that it lacks the key of f's lock, or the constant "never".
func (j *judge) deniedAt(f *function) time.Duration {
	if !f.mutex.alone() {
		return never
	}
	return j.recordOf(f.client, f.try.value).denied
}

// keyMissing is called when a node answers that it no longer has the key of f's lock. If the other nodes cannot form a
// quorum, the client must soon cancel the context of f. keyMissing stores the deadline for the cancellation in
// f.cancelBy.
func (j *judge) keyMissing(f *function, asked, now time.Duration) {
	c, answers := f.client, f.try.answers
	if c.spec.setNX || now-asked > min(grace, j.world.s.nodeTimeout(c.id))-slack {
		// Set no deadline. The client may have set the key again, or may have stopped waiting before this answer
		// arrived.
		return
	}
	node := answers[len(answers)-1].node // the node that has just answered
	remaining := quorum.First(len(j.world.servers))
	for _, a := range answers {
		if a.node == node && a.asked < asked && a.at <= asked && asked < a.at+slack {
			return // the request was queued behind an earlier one, so the client may have given up on it
		}
		if a.op == protocol.Extend && a.no && a.asked == asked {
			remaining &^= 1 << a.node
		}
	}
	if !f.mutex.rule().won(remaining) {
		// Before the client cancels the context, it is allowed to wait briefly for the other nodes' answers.
		wait := j.world.s.nodeTimeout(c.id)
		if !answers[len(answers)-1].repeated { // otherwise the round began long before this request
			wait = min(wait, max(grace, 2*(now-asked)))
		}
		f.cancelBy = min(f.cancelBy, now+wait)
	}
}

// checkCancelledInTime checks that f returned or was cancelled soon after the nodes' answers showed that its lock was
// lost. The last argument is the time at which f returned or its context was cancelled.
func (j *judge) checkCancelledInTime(f *function, by time.Duration) {
	if f.cancelBy+slack < by && !f.hadTimeout && !f.unlocked && f.client.pausedFor(f.started, by) == 0 {
		j.report(ruleCancelsContext, "%s held %s until %v, but its context had to be cancelled by %v: no quorum has the key", f.client.name, f.try.value, by, f.cancelBy)
	}
}

// functionReturned is called when a function returns. It checks that the lock was renewed in time. If the lock was lost
// or the WithMaxHold limit has passed, it also checks that the context was cancelled in time.
func (j *judge) functionReturned(f *function) {
	j.checkValidityStart(f)
	if f.cancelled == never {
		j.checkCancelledInTime(f, f.returned)
		f.until = f.validUntil()
		j.checkRenewed(f, f.returned)
	}
	f.try.until = min(f.until, f.cancelled)
	tolerance := slack
	if f.client.clockChanges() { // the Locker notices a clock change only at its next periodic check
		tolerance += 2 * clockCheckInterval
	}
	if end := f.maxHoldEnd(); f.cancelled == never && end < f.returned-tolerance && f.client.noticedBy(end)+tolerance < f.returned && !f.client.killed && !f.unlocked {
		j.report(ruleCancelsContext, "%s held %s until %v, but WithMaxHold allows it only until %v", f.client.name, f.try.value, f.returned, end)
	}
}

// checkRenewed checks that a function's lock was extended after a third of its expiry, if a quorum of nodes was
// healthy. The last argument is the time at which the function returned or its context was cancelled.
func (j *judge) checkRenewed(f *function, by time.Duration) {
	c := f.client
	if f.mutex.Value() != f.try.value || c.clockChanges() || c.killed || f.unlocked {
		return
	}
	valid := c.validity()
	due := max(f.started, c.clock.timeOf(0, f.mutex.Until().Add(c.spec.expiry/3-valid)))
	to := due + 2*c.maxResponseTime() + slack
	if to >= min(by, j.deniedAt(f)) || f.maxHoldEnd() <= to || c.pausedFor(due, by) > 0 || !f.mutex.rule().won(j.healthy(c, due, to)) {
		return
	}
	if !f.try.wasExtending(due, to) {
		j.report(ruleRenewal, "%s held %s until %v, but did not extend it at %v", c.name, f.try.value, by, due)
	}
}

// wasExtending reports whether a request to extend the lock was under way at some time in the given period. The request
// may still be unanswered.
func (t *try) wasExtending(from, to time.Duration) bool {
	underWay := 0
	for _, sent := range t.extendsSent {
		if sent <= to {
			underWay++
		}
	}
	for _, a := range t.answers {
		if a.op == protocol.Extend && a.at < from {
			underWay--
		}
	}
	return underWay > 0
}

// validity returns how long a lock of the client is valid. The validity period begins just before the client sends its
// requests.
func (c *client) validity() time.Duration {
	valid := c.spec.expiry.Truncate(time.Millisecond)
	valid -= time.Duration(float64(valid) * c.spec.drift)
	if valid > 2*time.Millisecond && !c.spec.dropIn {
		valid -= 2 * time.Millisecond
	}
	return valid
}

// checkStillValid is called when the Err method of a function's context has returned nil. It checks that the function's
// lock is still valid.
func (j *judge) checkStillValid(f *function) {
	m := f.mutex
	now, until := m.Now(), m.Until()
	if m.Value() == f.try.value && (!now.Before(until) || !now.Round(0).Before(until.Round(0))) {
		j.report(ruleCancelsContext, "%s's context was not cancelled at %v, but Until of %s had passed", f.client.name, f.lastValid, f.try.value)
	}
}

// checkValidityStart checks that the validity period of a function's lock starts no later than the latest request that
// acquired or extended the lock.
func (j *judge) checkValidityStart(f *function) {
	if f.mutex.Value() != f.try.value {
		return
	}
	asked := time.Duration(0)
	for _, a := range f.try.answers {
		if a.op == protocol.Acquire || a.op == protocol.Extend {
			asked = max(asked, a.asked)
		}
	}
	c := f.client
	if from := f.mutex.Until().Add(-c.validity()); from.Sub(c.clock.read(asked)) > slack {
		j.report(ruleValidity, "%s's Until of %s counts from %v after the latest request, which was sent at %v", c.name, f.try.value,
			from.Sub(c.clock.read(asked)), asked)
	}
}

// noticedBy returns the latest time at which the client must react to an event that happens at the given time. If the
// client is paused then, it reacts after the pause. After a suspension, the reaction takes a little longer, because
// timers stand still while the machine is suspended.
func (c *client) noticedBy(at time.Duration) time.Duration {
	for _, pause := range c.pauses {
		end := pause[1] + slack
		if c.isSuspended {
			end += time.Duration(float64(clockCheckInterval)/c.spec.rate) + slack
		}
		if pause[0] <= at && at <= end {
			at = end
		}
	}
	return at
}

// checkResult checks the error that Do has returned, or the value with which it has panicked. Both must match the
// result of the function and the state of its lock.
func (j *judge) checkResult(f *function, result functionResult, err error, panicked any) {
	w := j.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.client.killed {
		return
	}
	if result != panics && !f.unlocked && f.method != byLead {
		j.checkWorkReportsLoss(f.client, f.try.value, f.returned, err)
	}
	if p, _ := panicked.(error); result == panics && f.err != nil {
		if p == nil || p != f.err {
			j.report(ruleResult, "the function panicked with %v, but Do panicked with %v", f.err, panicked)
		}
		return
	}
	for _, reason := range []struct {
		target  error
		allowed bool // err may match target, even if the context was cancelled for another reason
	}{
		// ErrLost is also correct if the lock expired before the nodes confirmed the release.
		{redlatch.ErrLost, f.until <= w.now()+slack || j.quorumLost(f)},
		{redlatch.ErrMaxHold, f.maxHoldEnd() <= f.returned+slack},
	} {
		if got, want := errors.Is(err, reason.target), errors.Is(f.cause, reason.target); got != want && !(got && reason.allowed) {
			j.report(ruleResult, "the cause of the function's cancelled context is %v, but Do returned %v", f.cause, err)
		}
	}
	if got, want := errors.Is(err, errFunction), f.err != nil; got != want {
		j.report(ruleResult, "the function returned %v, but Do returned %v", f.err, err)
	}
	if err != nil && err != f.err && !errors.Is(err, redlatch.ErrLost) && !errors.Is(err, redlatch.ErrMaxHold) &&
		!(errors.Is(err, redlatch.ErrNotReleased) && f.method == byHold) && !(errors.Is(err, redlatch.ErrNotRetained) && f.err == nil) {
		j.report(ruleResult, "the function returned %v, but Do returned %v", f.err, err)
	}
}

// lockLost reports whether a function had lost its lock before it returned. The lock also counts as lost if the time
// limit of WithMaxHold had passed.
func (j *judge) lockLost(f *function) bool {
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	return f.until <= f.returned+slack || f.maxHoldEnd() <= f.returned+slack || j.quorumLost(f) || f.mutex.Value() != f.try.value
}

// checkCancelledBeforeNextHolder checks that the context of each function was cancelled before another client held the
// lock. A violation is not reported if node faults explain it: see judge.excused.
func (j *judge) checkCancelledBeforeNextHolder(holds []history.Hold) {
	for _, f := range j.functions {
		first := history.Hold{Client: f.client.name, Name: lockNames[f.mutex.lock], Value: f.try.value, From: f.started, To: min(f.cancelled, f.returned)}
		if at, killed := j.killedAt[first.Client]; killed {
			first.To = min(first.To, at)
		}
		for _, h := range holds {
			if h.Name != first.Name || h.Value == first.Value || h.From < first.From || h.From == h.To || h.From >= max(first.To, f.lastValid) {
				continue
			}
			late := first.To > f.client.noticedBy(h.From) || f.lastValid > h.From
			if o := (history.Overlap{First: first, Second: h}); late && !j.excused(o) {
				j.report(ruleCancelsContext, "%s's context was cancelled at %v, and was last valid at %v: %v", first.Client, f.cancelled, f.lastValid, o)
			}
		}
	}
}

// closeLocker closes the client's Locker at the time that the scenario determines.
func (c *client) closeLocker() {
	w, spec := c.world, c.spec.closes
	time.Sleep(spec.after)
	key := mix(w.s.seed, uint64(c.id)<<8|0xc1)
	c.waitIfPaused(key)
	time.Sleep(jitter(key))
	w.mu.Lock()
	epoch, start := c.epoch, w.now()
	if !c.killed {
		c.closedAt[epoch] = start
	}
	if w.log != nil {
		w.logEvent(start, c.name, "Close")
	}
	killed := c.killed
	w.mu.Unlock()
	if killed {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), spec.timeout)
	defer cancel()
	err := c.lockers[epoch].Close(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.log != nil {
		w.logEvent(w.now(), c.name, "Close: %v", err)
	}
	w.judge.closeReturned(c, epoch, start, err)
}

// closeReturned checks the result of Close.
func (j *judge) closeReturned(c *client, epoch int, start time.Duration, err error) {
	now, timeout := j.world.now(), c.spec.closes.timeout
	running := slices.IndexFunc(j.functions, func(f *function) bool {
		return f.client == c && f.mutex.epoch == epoch && f.returned == never && f.method != byHold
	}) >= 0
	switch {
	case c.killed:
	case now > start+timeout+slack:
		j.report(ruleDuration, "%s's Close took %v, but its context ended after %v", c.name, now-start, timeout)
	case err != nil && !errors.Is(err, context.DeadlineExceeded):
		j.report(ruleResult, "%s's Close returned an unexpected error: %v", c.name, err)
	case err != nil && now < start+timeout:
		j.report(ruleResult, "%s's Close returned %v after %v, but its context ends only after %v", c.name, err, now-start, timeout)
	case err == nil && running:
		j.report(ruleResult, "%s's Close returned nil while a function was running", c.name)
	}
}

// isClosed reports whether the Locker of m is closed.
func (m *mutex) isClosed() bool { return m.client.closedAt[m.epoch] != never }
