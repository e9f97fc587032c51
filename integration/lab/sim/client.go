package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

var errLostReply = fmt.Errorf("%w, after a lost reply", pool.ErrClosed)

// A client simulates a process with its own Lockers, its own clock, and goroutines that acquire locks.
type client struct {
	world *world
	id    int
	name  string
	spec  *clientSpec
	clock clock
	links []*link

	standIns standIns

	pausesAtRandom bool // a fault pauses the client at random moments
	isSuspended    bool // a fault suspends the client's machine

	epoch        int // the configuration that the client uses: 0 is the old one, 1 the joint one, 2 the new one
	lockers      [3]*redlatch.Locker
	workerStates [3][]*workerState // by epoch and worker
	mutexes      [3][]*mutex       // the latest Mutex of each worker, by epoch

	// The following fields are guarded by the world's mu.
	finished    bool          // the client has no more work: see tryReconfigure
	pausedUntil time.Duration // when the pause of the client ends
	pauses      [][2]time.Duration
	killed      bool
	notifiedAt  time.Duration // when the client last received a notification
	lastRound   time.Duration // when a goroutine of the client last began a round
	repetitions map[markedRound]*repetition

	closedAt [3]time.Duration // when the Locker of each epoch was closed, or never
}

func newClient(w *world, id int) *client {
	c := &client{world: w, id: id, name: clientName(id), spec: &w.s.clients[id]}
	c.repetitions = make(map[markedRound]*repetition)
	c.clock = newClock(c.spec.rate)
	c.closedAt = [3]time.Duration{never, never, never}
	if f := w.s.clockChange(id); f != nil && f.kind == suspend {
		c.isSuspended = true
		c.clock.suspend(f.at, f.d)
	} else if f != nil {
		c.clock.step(f.at, f.extent)
	}
	for i := range w.s.faults {
		f := &w.s.faults[i]
		c.pausesAtRandom = c.pausesAtRandom || f.kind == pauseAtRandom && f.client == id
	}
	for i := range w.s.nodes {
		l := &link{world: w, client: c, node: i, sentRequests: make(map[requestKind]uint64), onlyLooked: make(map[string]time.Duration)}
		if c.spec.poolSize > 0 {
			l.connections = newConnectionPool(c.spec.poolSize)
		}
		l.redis = protocol.NewRedis(l)
		c.links = append(c.links, l)
	}
	if w.s.reconfigures {
		c.lockers[0] = redlatch.New(c.pools(0)...)
		c.lockers[1] = redlatch.NewJoint(c.pools(0), c.pools(2))
		c.lockers[2] = redlatch.New(c.pools(2)...)
	} else {
		c.lockers[0] = redlatch.New(c.pools(0)...)
	}
	for epoch := range c.mutexes {
		c.workerStates[epoch] = make([]*workerState, len(c.spec.workers))
		c.mutexes[epoch] = make([]*mutex, len(c.spec.workers))
	}
	return c
}

// pools returns the client's pools for the nodes of one configuration. This is the new configuration if epoch is 2, and
// otherwise the old one.
func (c *client) pools(epoch int) []pool.Pool {
	set := c.world.s.old
	if epoch == 2 {
		set = c.world.s.new
	}
	var pools []pool.Pool
	for _, i := range set.Nodes() {
		pools = append(pools, c.links[i].pool())
	}
	return pools
}

// waitIfPaused blocks while the client is paused. The goroutines of the client call it between their steps. After a
// pause, each goroutine sleeps for a short time that is derived from key, so the goroutines resume in a reproducible
// order.
func (c *client) waitIfPaused(key uint64) {
	w := c.world
	for turn := uint64(1); ; turn++ {
		w.mu.Lock()
		d := c.pausedUntil - w.now()
		killed := c.killed
		w.mu.Unlock()
		if d <= 0 || killed {
			return
		}
		time.Sleep(d + jitter(mix(key, turn)))
	}
}

// maybePause pauses the client if a fault of kind pauseAtRandom requires a pause now. Then it calls waitIfPaused. The
// point argument is 1 if the client is about to send a request, and 2 if the request has just returned.
func (c *client) maybePause(key, point uint64) {
	w := c.world
	// Goroutines can send requests at the same moment, in an order that differs between replays. This delay separates
	// the requests, so that a pause has the same effects in each replay.
	if c.pausesAtRandom && point == 1 {
		time.Sleep(jitter(key))
	}
	w.mu.Lock()
	now := w.now()
	for i := range w.s.faults {
		f := &w.s.faults[i]
		if f.kind == pauseAtRandom && f.client == c.id && w.isActive(f, now) && uniform(key, point*1000+uint64(f.part)) < f.chance {
			w.countFault(pauseAtRandom)
			d := time.Duration(uniform(key, point*2000+uint64(f.part)) * float64(f.extent))
			c.pause(now, now+d)
		}
	}
	w.mu.Unlock()
	c.waitIfPaused(mix(key, point))
}

// pause pauses the client. The caller holds the world's mu.
func (c *client) pause(now, until time.Duration) {
	if until > c.pausedUntil {
		c.pausedUntil = until
		c.pauses = append(c.pauses, [2]time.Duration{now, until})
		if c.world.log != nil {
			c.world.logEvent(now, c.name, "is paused until %v", until.Round(time.Microsecond))
		}
	}
}

// kill kills the client. Its pending requests fail, although nodes may still receive them. Its goroutines continue
// until they return, but cannot send any more requests. The caller holds the world's mu.
func (c *client) kill(now time.Duration) {
	w := c.world
	c.killed = true
	c.recordLeftOld(now)
	for _, messages := range w.inFlight {
		for _, m := range messages {
			if m.client == c {
				w.deliver(m, result{err: protocol.NotSent(errKilled)})
			}
		}
	}
	w.judge.clientKilled(c, now)
}

func (c *client) isKilled() bool {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	return c.killed
}

// reconfigure moves the client to the next configuration. If the joint configuration has not been in use for long
// enough, the client first waits.
func (c *client) reconfigure(key uint64) {
	if wait := c.tryReconfigure(); wait > 0 {
		time.Sleep(wait + jitter(key))
		c.waitIfPaused(key)
		c.tryReconfigure()
	}
}

// tryReconfigure moves the client to the next configuration if the client holds no lock. It does nothing if another
// client would then be two configurations behind. If the joint configuration has not been in use for long enough,
// tryReconfigure returns how long the client has to wait.
func (c *client) tryReconfigure() (wait time.Duration) {
	w := c.world
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	if !w.s.reconfigures || c.epoch == 2 || w.judge.holdsLock(c, now) {
		return 0
	}
	for _, other := range w.clients {
		if !other.killed && other.epoch < c.epoch && !(other.finished && !w.judge.holdsLock(other, now)) {
			return 0
		}
	}
	if slices.ContainsFunc(w.judge.retained, func(h history.Hold) bool { return now < h.To }) {
		return 0 // WithMinHold still keeps a lock locked, possibly for a client that was killed
	}
	if slices.ContainsFunc(w.judge.successes, func(s success) bool { return s.isRetainedAt(now) }) {
		return 0
	}
	if wait = w.leftOldAt + w.minJointTime(now) - now; w.s.extras && c.epoch == 1 && wait > 0 {
		return wait
	}
	c.recordLeftOld(now)
	c.epoch++
	if w.log != nil {
		w.logEvent(now, c.name, "changes to configuration %d", c.epoch)
	}
	return 0
}

// minJointTime returns how long clients must use the joint configuration before they change to the new one. If they
// change too early, their next fencing tokens may be lower than earlier tokens. The result is about a second longer
// than the greatest difference between the servers' clocks.
func (w *world) minJointTime(now time.Duration) time.Duration {
	first, last := w.servers[0].microseconds(now), w.servers[0].microseconds(now)
	for _, s := range w.servers {
		first, last = min(first, s.microseconds(now)), max(last, s.microseconds(now))
	}
	// Add 1.1 s instead of 1 s, so that a full second passes even on a slow clock.
	return time.Duration(last-first)*time.Microsecond + 1100*time.Millisecond
}

// work is the main loop of a worker goroutine. It runs the worker's cycles, each of which is one use of the lock.
func (c *client) work(worker int) {
	spec := &c.spec.workers[worker]
	for i := range spec.cycles {
		cy := &spec.cycles[i]
		time.Sleep(cy.thinkTime)
		c.waitIfPaused(cy.key())
		if i > 0 || !c.world.s.extras {
			c.reconfigure(cy.key() + 3)
		}
		if c.isKilled() {
			return
		}
		c.beginCycle(worker, cy)
		switch {
		case c.epoch == 1 && c.world.s.noLocksInJoint:
		case c.spec.composite:
			c.runCompositeCycle(worker, cy)
		case cy.unlocksOther:
			c.unlockOther(c.mutex(worker), cy.key())
		case cy.method != byLock:
			c.runFunctionCycle(worker, cy)
		default:
			c.runCycle(c.mutex(worker), cy)
		}
	}
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	if c.finished = c.world.s.extras; c.finished {
		c.recordLeftOld(c.world.now())
	}
}

// recordLeftOld records that the client now stops using the old configuration. It does nothing if the client has
// already stopped. The caller holds the world's mu.
func (c *client) recordLeftOld(now time.Duration) {
	if c.epoch == 0 {
		c.world.leftOldAt = now
	}
}

// unlockOther unlocks the Mutex that the client's workers share, even if another worker has locked it.
func (c *client) unlockOther(m *mutex, key uint64) {
	start := c.beginCall("Unlock", key)
	value := m.Value()
	if value == "" {
		return
	}
	c.world.mu.Lock()
	t := c.world.judge.tries[value]
	t.unlockedByOther = true
	t.unlockBegins(start)
	if t.function != nil {
		t.function.unlocked = true
	}
	c.world.mu.Unlock()
	err := m.Unlock(m.context())
	c.finish(m.context(), m, history.Call{Value: value, Op: history.Unlock, OK: err == nil, Start: start}, err)
}

// runCycle acquires the lock, performs the actions of cy, and releases the lock.
func (c *client) runCycle(m *mutex, cy *cycle) {
	ctx, cancel := m.withTimeout(cy.timeout)
	defer cancel()
	value, ok := c.lock(ctx, m, cy)
	if !ok {
		return
	}
	if c.spec.renews {
		cancel() // the context limits only the wait
		c.workRenewed(m, cy)
	}
	for i := range cy.actions {
		a := &cy.actions[i]
		time.Sleep(a.after)
		c.waitIfPaused(a.key())
		if c.isKilled() {
			return
		}
		if !c.owns(m, value) {
			return
		}
		ctx, cancel := m.withTimeout(a.timeout)
		switch a.op {
		case history.Extend:
			err := c.call(ctx, m, value, history.Extend, m.extend)
			if !c.spec.setNX || c.spec.shared || !errors.Is(err, redlatch.ErrLost) || c.isKilled() {
				break
			}
			if value, ok = c.reacquire(ctx, m, value, err); !ok {
				cancel()
				return
			}
		case history.Valid:
			if c.spec.dropIn {
				c.call(ctx, m, value, history.Valid, m.valid)
			}
		}
		cancel()
	}
	if cy.ending == unlockLate {
		time.Sleep(c.spec.expiry + c.spec.expiry/4)
		c.waitIfPaused(cy.key() + 1)
	}
	if c.isKilled() || !c.owns(m, value) {
		return
	}
	switch cy.ending {
	case leaveLocked:
		return
	case unlockCancelled:
		ctx, cancel = context.WithCancel(m.context())
		cancel()
	case unlockWithTimeout:
		ctx, cancel = context.WithTimeout(m.context(), 3*c.world.s.latencies[c.id][0])
		defer cancel()
	default:
		ctx = m.context()
	}
	c.call(ctx, m, value, history.Unlock, m.Unlock)
	if cy.ending == unlockTwice && !c.isKilled() && !c.spec.shared {
		c.call(m.context(), m, value, history.Unlock, m.Unlock)
	}
}

// owns reports whether m still holds the lock that was acquired with the given value. This matters only if two workers
// share m, because the other worker might have unlocked m or locked it again with a new value.
func (c *client) owns(m *mutex, value string) bool {
	return !c.spec.shared || m.Value() == value && c.world.judge.considersHeld(value)
}

// withTimeout returns a context that ends after the duration d. If d is 0, the context never ends.
func (m *mutex) withTimeout(d time.Duration) (context.Context, context.CancelFunc) {
	if d == 0 {
		return m.context(), func() {}
	}
	return context.WithTimeout(m.context(), d)
}

// lock acquires the lock of m. It returns the value of the lock, and whether the client has acquired it.
func (c *client) lock(ctx context.Context, m *mutex, cy *cycle) (string, bool) {
	start := c.beginCall("Lock", cy.key())
	m.beginLock(ctx, cy.tryLock)
	var err error
	if cy.tryLock {
		err = m.TryLock(ctx)
	} else {
		err = m.Lock(ctx)
	}
	value := ""
	if err == nil {
		value = m.Value()
	}
	return value, c.finish(ctx, m, history.Call{Value: value, Op: history.Lock, OK: err == nil, Start: start}, err)
}

// reacquire acquires an expired lock again. The drop-in replacement for redsync does this if the option
// WithSetNXOnExtend is set. The last argument is the error that the failed Extend returned. The method returns the lock
// value that the worker must use from now on, or false if acquiring the lock failed.
func (c *client) reacquire(ctx context.Context, m *mutex, value string, lost error) (string, bool) {
	start := c.beginCall("Extend acquires the lock again", mixString(uint64(history.Lock), c.networkKey(value)))
	m.beginLock(ctx, true)
	err := private.Of(m.Mutex).Reacquire(ctx, lost)
	if err == lost {
		return value, true
	}
	value = ""
	if err == nil {
		value = m.Value()
	}
	return value, c.finish(ctx, m, history.Call{Value: value, Op: history.Lock, OK: err == nil, Start: start}, err)
}

// call invokes a method of m, and returns its error. It does nothing if m no longer holds the lock with the given
// value: see owns.
func (c *client) call(ctx context.Context, m *mutex, value string, op history.Op, method func(context.Context) error) error {
	start := c.beginCall(op.String(), mixString(uint64(op), c.networkKey(value)))
	if !c.owns(m, value) {
		return nil
	}
	c.world.mu.Lock()
	t := c.world.judge.tries[value]
	if t.untilAtCall = c.clock.timeOf(start, m.Until()); op == history.Unlock {
		t.unlockBegins(start)
	} else if op == history.Extend {
		t.extendCalled = start
	}
	c.world.mu.Unlock()
	err := method(ctx)
	if op == history.Extend && err == nil {
		c.world.mu.Lock()
		t.extended = c.world.now()
		c.world.mu.Unlock()
	}
	c.finish(ctx, m, history.Call{Value: value, Op: op, OK: err == nil, Start: start}, err)
	return err
}

// beginCall logs the beginning of a call, and returns the time. It first waits for a moment, until the requests of
// earlier calls have been sent.
func (c *client) beginCall(call string, key uint64) time.Duration {
	w := c.world
	time.Sleep(jitter(mix(key, uint64(c.id))))
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.log != nil {
		w.logEvent(w.now(), c.name, "%s", call)
	}
	return w.now()
}

// finish records a call that has returned. It reports whether the call has succeeded and the client was not killed.
func (c *client) finish(ctx context.Context, m *mutex, call history.Call, err error) bool {
	w := c.world
	now := m.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	call.Client, call.Name, call.End = c.name, lockNames[m.lock], w.now()
	if c.killed {
		w.judge.resultLost(call)
		return false
	}
	if err != nil && w.log != nil { // formatting the error is slow, and only the log needs the text
		call.Err = err.Error()
	}
	if call.OK && (call.Op == history.Lock || call.Op == history.Extend) {
		until := m.Until()
		call.Until = c.clock.timeOf(call.End, until)
		passed := !now.Before(until) || !now.Round(0).Before(until.Round(0))
		if passed {
			w.judge.report(ruleValidity, "%s's %s of %s succeeded after Until", call.Client, call.Op, call.Value)
		}
		if w.log != nil {
			w.logEvent(call.End, c.name, "%s: %s until %v", call.Op, call.Value, call.Until.Round(time.Microsecond))
		}
	} else if w.log != nil {
		w.logEvent(call.End, c.name, "%s: %v", call.Op, err)
	}
	w.judge.callReturned(ctx, m, call)
	return call.OK
}

// finishUnlock records that Do, Lead or Held.Release has released a lock. The last argument is true if the caller
// cannot tell from err whether the nodes confirmed the release. It is always true for Do and Lead.
func (c *client) finishUnlock(m *mutex, call history.Call, err error, unconfirmed bool) {
	w := c.world
	w.mu.Lock()
	defer w.mu.Unlock()
	call.Client, call.Name, call.End = c.name, lockNames[m.lock], w.now()
	if w.log != nil {
		w.logEvent(call.End, c.name, "returned: %v", err)
		if err != nil {
			call.Err = err.Error()
		}
	}
	if c.killed || unconfirmed {
		t := w.judge.tries[call.Value]
		t.unlocked, t.ended = true, min(t.ended, call.End)
		w.judge.resultLost(call)
		return
	}
	w.judge.callReturned(context.Background(), m, call)
}

// checkRecovery checks that the client can acquire and release the lock after all faults have ended.
func (c *client) checkRecovery() {
	if len(c.spec.workers) == 0 || c.world.s.hasShortTimeout(c.id) || c.closedAt[c.epoch] != never {
		return
	}
	m := c.mutex(0)
	err := m.TryLock(m.context())
	if err != nil && c.spec.guard > 0 { // this request may only just have started the restart guard's waiting time
		time.Sleep(2*c.spec.guard + 3*time.Second) // long enough even if the node's clock is wrong
		err = m.TryLock(m.context())
	}
	if pause := c.recoveryPause(); err != nil && pause > 0 {
		time.Sleep(pause)
		err = m.TryLock(m.context())
	}
	if err != nil {
		c.world.judge.lockAndReport(ruleRecovery, "%s cannot acquire the lock: %v", c.name, err)
		return
	}
	if err := m.Unlock(m.context()); err != nil {
		c.world.judge.lockAndReport(ruleRecovery, "%s cannot release the lock: %v", c.name, err)
	}
	time.Sleep(c.maxResponseTime()) // wait until the slowest nodes have received the release
}
