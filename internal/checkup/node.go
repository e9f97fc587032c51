package checkup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A checker checks one node.
type checker struct {
	setup        *Setup
	targets      []target
	pool         pool.Pool
	ctx          context.Context
	style        message.Style
	quorate      <-chan struct{} // closed when a quorum of the nodes has answered all tests
	unresponsive bool            // the node has not answered a test, so the other tests are skipped
	report       nodeResult
	registered   protocol.Registrations
}

var unknown = check.Ability{State: check.AbilityUnknown}

// run tests the features of the node one after the other. It stops at the first test that the node does not answer.
func (c *checker) run() {
	r := &c.report
	r.Uptime, r.Replicas, r.Memory.Used, r.Memory.Max = -1, -1, -1, -1
	r.Registrations, r.Notifications, r.guard = unknown, unknown, unknown
	r.Protection.Kind = check.ProtectionUnknown
	r.targets = make([]targetReport, len(c.targets))
	for i := range r.targets {
		r.targets[i] = targetReport{lock: unknown, queue: unknown, fences: unknown}
	}
	defer r.summarize()
	if client, ok := c.pool.(protocol.Rehasher); ok && client.Rehashes() {
		r.rehashes, r.guard = true, check.Ability{State: check.AbilityNo, Why: onRing}
		t, _ := traits.Of(c.pool)
		r.homes = t.KeepsHomes
	}

	first := protocol.Request{Op: protocol.Check, Name: c.targets[0].name, Value: "check", Timeout: c.setup.timeout()}
	start := time.Now()
	_, err := inTime(c, 1, func(ctx context.Context) (protocol.Answer, error) { return c.pool.Ask(ctx, first) })
	r.RoundTrip = max(time.Since(start), 1)
	if err != nil && (!request.Refused(err) || errors.Is(err, pool.ErrNotSent) || strings.HasPrefix(err.Error(), "NOAUTH")) {
		c.fail(err)
		r.mute = request.Unanswered(err) || wasClosed(err)
		return
	}
	if inspector, ok := c.pool.(protocol.Inspector); ok {
		c.inspect(inspector.Inspect)
	}
	c.readRegistrations()
	for i, t := range c.targets {
		r.targets[i] = c.tryTarget(t)
	}
	c.tryGuard()
	c.inspectMaster()
	if _, ok := c.pool.(protocol.Inspector); !ok {
		c.tryWithoutInspector()
	}
	r.Protection = c.findProtection()
	c.tryNotifications()
}

// wasClosed reports whether the server has closed the connection. If that happens while a client logs in, as redigo does in
// its dial function, the error does not match pool.ErrClosed.
func wasClosed(err error) bool {
	return errors.Is(err, pool.ErrClosed) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}

// fail records that the node does not answer, or refuses this client.
func (c *checker) fail(err error) {
	c.report.err, c.report.Error = err, strings.TrimSuffix(c.style.Error(err), ".")
}

// inTime calls f and returns its results. It waits for at most the given number of node timeouts, because a driver
// might ignore contexts and timeouts. After that, it returns an error that matches [pool.ErrNoAnswer].
func inTime[T any](c *checker, timeouts int, f func(ctx context.Context) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	limit := time.Duration(timeouts) * c.setup.timeout()
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	results := make(chan result, 1) // buffered, so that the goroutine can end even after inTime has returned
	c.setup.Go(func() {
		value, err := f(ctx)
		results <- result{value, err}
	})
	var none T
	for start, quorate := time.Now(), c.quorate; ; {
		select {
		case r := <-results:
			return r.value, r.err
		case <-quorate: // a node that is as slow as the quorum still gets its time
			more := time.Duration(timeouts) * max(c.setup.NodeTimeout, 2*c.report.RoundTrip)
			quorate, limit = nil, min(limit, time.Since(start).Truncate(c.setup.NodeTimeout/4)+more)
			timer.Reset(limit - time.Since(start))
		case <-timer.C:
			return none, protocol.NoAnswer(limit)
		case <-c.ctx.Done():
			return none, c.ctx.Err()
		}
	}
}

// acquire returns a request to acquire a lock, for a dry run.
func (c *checker) acquire(name string) protocol.Request {
	return protocol.Request{Op: protocol.Acquire, Name: name, Value: "check", Expiry: c.setup.Expiry, Timeout: c.setup.timeout()}
}

// inspections limits how long Inspect may take: at most this many times the node timeout. Inspect sends several
// commands, and stops at the first command that is not answered.
const inspections = 10

// inspect asks the node for its version, role and settings. A proxy in front of the node can hide all of them.
func (c *checker) inspect(ask func(context.Context, time.Duration) (check.Inspection, error)) {
	i, _ := inTime(c, inspections, func(ctx context.Context) (*check.Inspection, error) {
		i, err := ask(ctx, c.setup.timeout())
		return &i, err
	})
	if i == nil || (i.Mode == "" && c.report.Mode != "") { // a failure must not erase an earlier result
		return
	}
	if i.RoundTrip == 0 {
		i.RoundTrip = c.report.RoundTrip
	}
	for _, text := range []*string{
		&i.Server, &i.Version, &i.Mode, &i.Role, &i.RunID, &i.History,
		&i.Persistence.Log, &i.Persistence.Fsync, &i.Persistence.Snapshots, &i.Memory.Policy,
	} {
		*text = display.Sentence(*text)
	}
	c.report.Inspection = *i
}

// inspectMaster makes the report of a Redis Cluster describe the master of a checked lock, because a cluster client
// sends INFO to any server. It prefers a lock that can use the restart guard.
func (c *checker) inspectMaster() {
	cluster, ok := c.pool.(interface {
		InspectMaster(ctx context.Context, timeout time.Duration, name string) (check.Inspection, error)
	})
	if !ok || c.report.Mode != "cluster" || c.unresponsive {
		return
	}
	tagged := slices.IndexFunc(c.report.targets, func(t targetReport) bool { return t.lock.State == check.AbilityYes && !t.untagged })
	name := c.targets[max(tagged, 0)].name
	c.inspect(func(ctx context.Context, timeout time.Duration) (check.Inspection, error) {
		return cluster.InspectMaster(ctx, timeout, name)
	})
}

// readRegistrations reads the configurations that clients have stored on the node. It does not add the configuration
// that is being checked.
func (c *checker) readRegistrations() {
	r, ok := c.pool.(protocol.Registrar)
	if !ok {
		c.report.Registrations.Why = unsupported
		return
	}
	registered, err := inTime(c, 1, func(ctx context.Context) (protocol.Registrations, error) {
		return r.Register(ctx, protocol.Registration{Timeout: c.setup.timeout()})
	})
	c.registered, c.report.Name, c.report.Registrations = registered, display.Sentence(registered.Name), c.ability(err)
}

// ability converts err, the result of a test, to an Ability. ErrQuarantined counts as success, because it shows that
// the restart guard works.
func (c *checker) ability(err error) check.Ability {
	switch {
	case err == nil:
		return check.Ability{State: check.AbilityYes}
	case errors.Is(err, pool.ErrQuarantined):
		return check.Ability{State: check.AbilityYes, Why: c.style.Error(err)}
	case errors.Is(err, protocol.ErrUnsupported):
		return check.Ability{State: check.AbilityNo, Why: notProvided + strings.TrimPrefix(c.style.Error(err), "pool: ")}
	}
	return check.Ability{State: check.AbilityNo, Why: strings.TrimSuffix(c.style.Error(err), ".")}
}

// test runs the given test of a feature, and returns the result as an Ability.
func (c *checker) test(ask func(context.Context, protocol.Inspector) error) check.Ability {
	inspector, ok := c.pool.(protocol.Inspector)
	switch {
	case c.unresponsive:
		return unknown
	case !ok:
		return check.Ability{State: check.AbilityUnknown, Why: "the driver cannot test it"}
	}
	_, err := inTime(c, 1, func(ctx context.Context) (struct{}, error) { return struct{}{}, ask(ctx, inspector) })
	if request.Unanswered(err) || err != nil && c.ctx.Err() != nil {
		c.unresponsive = true
		c.fail(err)
		return unknown
	}
	return c.ability(err)
}

// dryRun tests whether the node would serve a request.
func (c *checker) dryRun(req protocol.Request) check.Ability {
	return c.test(func(ctx context.Context, i protocol.Inspector) error { return i.DryRun(ctx, req) })
}

// tryTarget tests which features the locks of a target can use on the node.
func (c *checker) tryTarget(t target) targetReport {
	lock := c.tryLock(t)
	if lock.State != check.AbilityYes {
		return targetReport{lock: lock, queue: check.Ability{State: lock.State}, fences: check.Ability{State: lock.State}}
	}
	no := check.Ability{State: check.AbilityNo, Why: noHelperKeys}
	wait, fenced := c.acquire(t.name), c.acquire(t.name)
	wait.Wait, fenced.Fenced = true, true
	switch {
	case protocol.HasHelperKeys(t.name):
		return targetReport{lock: lock, queue: c.dryRun(wait), fences: c.dryRun(fenced)}
	case protocol.CanFence(t.name):
		return targetReport{lock: lock, queue: no, fences: c.dryRun(fenced)}
	}
	return targetReport{lock: lock, queue: no, fences: no}
}

// tryLock tests whether this client can acquire, extend and release the locks of a target.
func (c *checker) tryLock(t target) check.Ability {
	if protocol.IsHelperKey(t.name) {
		return check.Ability{State: check.AbilityNo, Why: "this name is reserved for a helper key of another lock: use another name"}
	}
	lock := c.dryRunLock(t.name)
	c.report.moved = c.report.moved || moved(lock)
	if t.unnamed && strings.HasPrefix(lock.Why, "NOPERM") {
		return check.Ability{State: check.AbilityUnknown, Why: fmt.Sprintf("this user may not use every name (%s); name the locks to check, such as \"app:*\"", lock.Why)}
	}
	if lock.State != check.AbilityYes || c.report.Mode == "standalone" {
		return lock
	}
	for _, name := range t.otherSlots {
		other := c.dryRunLock(name)
		c.report.moved = c.report.moved || moved(other)
		if t.prefix && other.State == check.AbilityNo {
			return other
		}
	}
	return lock
}

// dryRunLock tests whether the node would grant the named lock. In a Redis Cluster, each master has its own memory.
func (c *checker) dryRunLock(name string) check.Ability {
	if c.setup.heedsMemory() { // first, as in an acquire
		if memory := c.tryMemory(name); memory.State == check.AbilityNo {
			return memory
		}
	}
	return c.dryRun(c.acquire(name))
}

// tryMemory tests whether the node is about to evict the named lock. A server or a proxy that rejects this test does not tell
// its memory to an acquire either, and so refuses no lock for that reason.
func (c *checker) tryMemory(name string) check.Ability {
	req := c.acquire(name)
	req.CheckMemory = true
	return c.test(func(ctx context.Context, i protocol.Inspector) error {
		if err := i.DryRun(ctx, req); protocol.EvictionOf(err) != nil || request.Unanswered(err) {
			return err
		}
		return nil
	})
}

// moved reports whether the server has answered that the lock belongs to another server of a Redis Cluster.
func moved(a check.Ability) bool { return strings.HasPrefix(a.Why, "MOVED") }

// tryGuard tests the restart guard. A node grants no locks for a while after the guard is first used on it. If the
// locks are configured with the guard, this test counts as a use. Operators can thus run a check early, so that the
// wait is over before clients need locks.
func (c *checker) tryGuard() {
	if c.report.rehashes {
		return
	}
	for i, t := range c.targets {
		switch state := c.report.targets[i].lock.State; {
		case state == check.AbilityYes:
			c.report.noteGuard(i, c.testGuard(t.name))
		case state == check.AbilityUnknown && c.report.Mode != "cluster": // in a Redis Cluster, the result depends on the name
			c.report.noteGuard(i, c.testGuard(""))
		}
	}
}

// testGuard tests the restart guard with the name of a lock, or without one. Only the server can tell whether the lock
// is in the slot of the guard's record, because a hook of the client can change both keys.
func (c *checker) testGuard(name string) check.Ability {
	return c.test(func(ctx context.Context, i protocol.Inspector) error {
		return i.Guard(ctx, c.setup.timeout(), name, c.setup.Guard)
	})
}

// noteGuard records the result of a test of the restart guard for a target.
func (n *nodeResult) noteGuard(target int, a check.Ability) {
	switch {
	case crossSlot().MatchString(a.Why):
		n.targets[target].untagged = true
	case a.State != check.AbilityUnknown || n.guard.State == check.AbilityUnknown:
		n.guard = a
	}
}

// tryNotifications subscribes to a channel, and ends the subscription when the server has confirmed it.
func (c *checker) tryNotifications() {
	listener, ok := c.pool.(protocol.Listener)
	switch {
	case !ok:
		c.report.Notifications = check.Ability{State: check.AbilityNo, Why: unsupported}
		return
	case c.unresponsive:
		return
	}
	up, err := inTime(c, 1, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		up := false
		err := listener.Listen(ctx, "redlatch-"+rand.Text(), func() {
			up = true
			cancel()
		}, func(string) {})
		return up, err
	})
	switch {
	case up:
		c.report.Notifications = check.Ability{State: check.AbilityYes}
	case request.Unanswered(err):
		c.report.Notifications = check.Ability{State: check.AbilityNo, Why: c.style.Sprintf("no message arrived within %v", c.setup.NodeTimeout)}
	case c.ctx.Err() == nil:
		why := strings.TrimPrefix(fmt.Sprint(err), protocol.ErrNoNotifications.Error())
		c.report.Notifications = check.Ability{State: check.AbilityNo, Why: cmp.Or(display.Sentence(strings.Trim(why, ":\n ")), unsupported)}
	}
}
