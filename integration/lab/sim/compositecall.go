package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/private"
)

// A compositeCall is the call of a cycle with a [compositePlan]. The world's mu guards all fields that change.
type compositeCall struct {
	client  *client
	state   *workerState
	cycle   *cycle
	given   string           // the argument of WithValue, or ""
	mutexes [numNames]*mutex // by the number of the lock; nil if the call does not use that name
	locks   []heldLock       // the locks under which the work runs

	start, returned time.Duration // returned is never while the call runs

	// The work begins, its context is last found valid, and the work ends or its context is cancelled. Each of these times
	// can be never.
	began, lastValid, ended time.Duration
	cause                   error // why the context was cancelled before the work had ended, or nil

	err     error // the result of the call
	longKey longKey
}

// A heldLock is one of the locks of a composite call.
type heldLock struct {
	mutex *mutex
	lock  int
	value string
}

// String describes the call.
func (k *compositeCall) String() string {
	p, text := &k.cycle.plan, k.client.name+"'s "+k.cycle.method.String()
	if p.reads {
		text = k.client.name + "'s shared " + k.cycle.method.String()
	}
	switch {
	case p.permits > 0:
		return fmt.Sprintf("%s with %d permits", text, p.permits)
	case p.names != nil:
		return fmt.Sprintf("%sAll of %q", text, k.names())
	case k.given != "":
		return text + " with the value " + k.given
	}
	return text
}

// names returns the names for DoAll or HoldAll.
func (k *compositeCall) names() (names []string) {
	for _, lock := range k.cycle.plan.names {
		names = append(names, lockNames[lock])
	}
	return names
}

// runCompositeCycle makes the composite call of a cycle.
func (c *client) runCompositeCycle(worker int, cy *cycle) {
	w := c.world
	w.mu.Lock()
	k := &compositeCall{client: c, state: c.workerState(worker), cycle: cy, returned: never, began: never, lastValid: never, ended: never}
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(k.state.context(), cy.timeout)
	defer cancel()
	if cy.plan.takesOver {
		k.given = w.takeValue(cy.key())
	}
	k.start = c.beginCall(k.String(), cy.key())
	k.state.beginLock(ctx, false)
	err := k.call(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	k.returned = w.now()
	k.err = err
	if w.log != nil {
		w.logEvent(k.returned, c.name, "%v has returned: %v", k, err)
	}
	w.judge.compositeReturned(k, err)
	if cy.plan.exits && k.began != never {
		c.die("exits")
	}
}

// call calls the methods of the Locker.
func (k *compositeCall) call(ctx context.Context) error {
	cy, locker := k.cycle, k.client.lockers[k.state.epoch]
	var held *redlatch.Held
	var err error
	switch all := cy.plan.names != nil; {
	case cy.method == byOnce:
		return k.once(ctx)
	case cy.method == byDo && all:
		return locker.DoAll(ctx, k.names(), k.work, k.option)
	case cy.method == byDo:
		return locker.Do(ctx, lockNames[0], k.work, k.option)
	case cy.method == byLock && k.given != "":
		return k.extendGiven(ctx, locker.NewMutex(lockNames[0], k.option))
	case all:
		held, err = locker.HoldAll(ctx, k.names(), k.option)
	default:
		held, err = locker.Hold(ctx, lockNames[0], k.option)
	}
	if err != nil {
		return err
	}
	k.work(held.Context())
	value := k.mutexes[0].valueOrNone()
	if cy.plan.detaches {
		value, err = held.Detach()
	} else if err = held.Release(); !k.client.world.s.guarded {
		return err // only the restart guard keeps the value of a released lock from being taken over
	}
	if err == nil && cy.plan.handsOver() {
		k.client.world.leaveValue(value)
	}
	return err
}

// valueOrNone returns the value of m, or "" if m is nil.
func (m *mutex) valueOrNone() string {
	if m == nil {
		return ""
	}
	return m.Value()
}

// option is the redlatch.Option for each Mutex of the call. The Mutexes of DoAll run concurrently, so each of them has
// its own values and random numbers.
func (k *compositeCall) option(made private.Mutex) {
	c, w, cy, lock := k.client, k.client.world, k.cycle, lockIndex(made.Name())
	m := &mutex{Mutex: made.Public().(*redlatch.Mutex), call: k, workerState: &workerState{
		client: c, worker: k.state.worker, epoch: k.state.epoch, lock: lock, caller: k.state.caller,
		random: rand.New(rand.NewPCG(w.s.seed, cy.key()|uint64(lock))),
	}}
	options := append(m.options(), redlatch.WithValue(k.given), redlatch.WithPermits(max(cy.plan.permits, 1)))
	if k.hasOwner() {
		options = append(options, redlatch.WithOwner(k.owner(lock)))
	}
	if cy.plan.maxWait > 0 {
		options = append(options, redlatch.WithMaxWait(cy.plan.maxWait))
	}
	for _, option := range options {
		option(made)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	k.mutexes[lock] = m
	m.patientUntil = k.state.patientUntil
	if cy.plan.maxWait > 0 {
		end := min(m.patientUntil.latest, k.start+cy.plan.maxWait)
		m.patientUntil = patientUntil{earliest: end, latest: end + slack}
	}
	if cy.plan.reads {
		k.makeReader(m)
	}
}

// hasOwner reports whether the call uses WithOwner. Half of the takeovers do not.
func (k *compositeCall) hasOwner() bool { return k.given == "" || k.cycle.part%2 == 0 }

// owner returns a text that identifies the call and one of its locks.
func (k *compositeCall) owner(lock int) string {
	return fmt.Sprintf("%d.p%d.%d", k.client.id, k.cycle.part, lock)
}

// newValue returns the next value of m, which is a Mutex of the call.
func (k *compositeCall) newValue(m *mutex) string {
	time.Sleep(jitter(mix(k.cycle.key(), uint64(m.lock)))) // so that the requests for several names begin in a reproducible order
	w := k.client.world
	w.mu.Lock()
	defer w.mu.Unlock()
	m.values++
	holder := owner.Process()
	if k.hasOwner() {
		holder = k.owner(m.lock)
	}
	name := fmt.Sprintf("%s#%d", k.owner(m.lock), m.values)
	value := k.client.defaultValue(holder, name, m.values)
	if k.cycle.method == byOnce {
		value = k.client.jobValue(holder, name, m.values)
		w.judge.jobCalls[holder] = k
	}
	w.judge.compositeValues[value] = k
	return value
}

// work is the function of the call. It works until its time is over, or its context is cancelled.
func (k *compositeCall) work(ctx context.Context) error {
	if k.begin(ctx) {
		stop := context.AfterFunc(ctx, func() { k.end(ctx) })
		defer stop()
		for step := uint64(1); step <= 2 && k.sleep(ctx, k.cycle.workTime/2, k.cycle.key()+step); step++ {
		}
		k.dieIfFatal(ctx)
		k.end(ctx)
	}
	time.Sleep(jitter(k.cycle.key() + 5)) // so that the release does not begin at the same moment as another event
	if k.cycle.result == fails {
		return errFunction
	}
	return nil
}

// begin records the locks of the work. It returns false if the work must not begin.
func (k *compositeCall) begin(ctx context.Context) bool {
	w, valid := k.client.world, ctx.Err() == nil
	w.mu.Lock()
	defer w.mu.Unlock()
	if k.began = w.now(); !valid || k.client.killed {
		return false
	}
	if w.log != nil {
		w.logEvent(k.began, k.client.name, "%v begins its work", k)
	}
	k.lastValid = k.began
	for _, m := range k.mutexes {
		if m != nil {
			w.judge.compositeLockAcquired(k, m, redlatch.Permit(ctx), redlatch.FenceOf(ctx, m.Name()))
		}
	}
	return true
}

// sleep waits for the duration d, or until ctx is cancelled. It reports whether the work should continue.
func (k *compositeCall) sleep(ctx context.Context, d time.Duration, key uint64) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	k.client.waitIfPaused(key)
	w, valid := k.client.world, ctx.Err() == nil
	w.mu.Lock()
	defer w.mu.Unlock()
	if valid = valid && !k.client.killed; valid {
		k.lastValid = w.now()
	}
	return valid
}

// end records that the work has ended, or that its context was cancelled. Further calls have no effect.
func (k *compositeCall) end(ctx context.Context) {
	w, cause := k.client.world, context.Cause(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	if k.ended != never {
		return
	}
	if k.ended, k.cause = w.now(), cause; w.log != nil {
		w.logEvent(k.ended, k.client.name, "%v ends its work: %v", k, cause)
	}
	w.judge.compositeWorkEnded(k)
}

// extendGiven takes a lock over with Extend, holds it without renewals, and releases it.
func (k *compositeCall) extendGiven(ctx context.Context, m *redlatch.Mutex) error {
	if err := m.Extend(ctx); err != nil {
		return err
	}
	c, w := k.client, k.client.world
	w.mu.Lock()
	k.began = w.now()
	if !c.killed {
		k.lastValid, k.ended = k.began, min(k.began+k.cycle.workTime, c.clock.timeOf(k.began, m.Until()))
		k.locks = []heldLock{{k.mutexes[0], 0, k.given}}
		w.judge.compositeValues[k.given] = k
	}
	w.mu.Unlock()
	time.Sleep(k.cycle.workTime)
	c.waitIfPaused(k.cycle.key() + 1)
	return m.Unlock(k.state.context())
}

// leaveValue offers the value of a lock to the next call that takes a lock over. The caller must not hold mu.
func (w *world) leaveValue(value string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leftValue = value
}

// takeValue waits for a while until a call has left a value, and returns that value or "". Each value is returned only
// once, unless the scenario delivers it twice. The caller must not hold mu.
func (w *world) takeValue(key uint64) (value string) {
	for try := uint64(0); try < 8 && value == ""; try++ {
		time.Sleep(time.Duration(min(try, 1))*w.s.unit/4 + jitter(key+try))
		w.mu.Lock()
		if value = w.leftValue; !w.s.deliversTwice {
			w.leftValue = ""
		}
		w.mu.Unlock()
	}
	return value
}
