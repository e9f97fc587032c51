package check

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

// A probe checks one node.
type probe struct {
	setup        *Setup
	targets      []target
	pool         pool.Pool
	ctx          context.Context
	style        message.Style
	quorate      <-chan struct{} // closed when a quorum of the nodes has answered all tests
	unresponsive bool            // the node has not answered a test, so the other tests are skipped
	report       NodeReport
	registered   pool.Registrations
}

var unknown = Ability{State: AbilityUnknown}

// run tests the features of the node one after the other. It stops at the first test that the node does not answer.
func (p *probe) run() {
	r := &p.report
	r.Uptime, r.Replicas, r.Memory.Used, r.Memory.Max = -1, -1, -1, -1
	r.Registrations, r.Notifications, r.guard = unknown, unknown, unknown
	r.targets = make([]targetReport, len(p.targets))
	for i := range r.targets {
		r.targets[i] = targetReport{lock: unknown, queue: unknown, fences: unknown}
	}
	defer r.summarize()
	if client, ok := p.pool.(pool.Rehasher); ok && client.Rehashes() {
		r.rehashes, r.guard = true, Ability{AbilityNo, onRing}
		t, known := traits.Of(p.pool)
		r.switches = known && !t.Spreads
	}

	first := pool.Request{Op: pool.Check, Name: p.targets[0].name, Value: "check", Timeout: p.setup.timeout()}
	start := time.Now()
	_, err := inTime(p, 1, func(ctx context.Context) (pool.Answer, error) { return p.pool.Ask(ctx, first) })
	r.RoundTrip = max(time.Since(start), 1)
	if err != nil && (!request.Refused(err) || errors.Is(err, pool.ErrNotSent) || strings.HasPrefix(err.Error(), "NOAUTH")) {
		p.fail(err)
		return
	}
	if inspector, ok := p.pool.(pool.Inspector); ok {
		p.inspect(inspector.Inspect)
	}
	p.readRegistrations()
	for i, t := range p.targets {
		r.targets[i] = p.tryTarget(t)
	}
	p.tryGuard()
	p.inspectMaster()
	if _, ok := p.pool.(pool.Inspector); !ok {
		p.tryWithoutInspector()
	}
	p.tryNotifications()
}

// fail records that the node does not answer, or refuses this client.
func (p *probe) fail(err error) {
	p.report.err, p.report.Error = err, strings.TrimSuffix(p.style.Error(err), ".")
}

// inTime calls f and returns its results. It waits for at most the given number of node timeouts, because a driver
// might ignore contexts and timeouts. After that, it returns an error that matches [pool.ErrNoAnswer].
func inTime[T any](p *probe, timeouts int, f func(ctx context.Context) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	limit := time.Duration(timeouts) * p.setup.timeout()
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	results := make(chan result, 1) // buffered, so that the goroutine can end even after inTime has returned
	p.setup.Go(func() {
		value, err := f(ctx)
		results <- result{value, err}
	})
	var none T
	for start, quorate := time.Now(), p.quorate; ; {
		select {
		case r := <-results:
			return r.value, r.err
		case <-quorate: // a node that is as slow as the quorum still gets its time
			more := time.Duration(timeouts) * max(p.setup.NodeTimeout, 2*p.report.RoundTrip)
			quorate, limit = nil, min(limit, time.Since(start).Truncate(p.setup.NodeTimeout/4)+more)
			timer.Reset(limit - time.Since(start))
		case <-timer.C:
			return none, pool.NoAnswer(limit)
		case <-p.ctx.Done():
			return none, p.ctx.Err()
		}
	}
}

// acquire returns a request to acquire a lock, for a dry run.
func (p *probe) acquire(name string) pool.Request {
	return pool.Request{Op: pool.Acquire, Name: name, Value: "check", Expiry: p.setup.Expiry, Timeout: p.setup.timeout()}
}

// inspections limits how long Inspect may take: at most this many times the node timeout. Inspect sends several
// commands, and stops at the first command that is not answered.
const inspections = 10

// inspect asks the node for its version, role and settings. A proxy in front of the node can hide all of them.
func (p *probe) inspect(ask func(context.Context, time.Duration) (pool.Inspection, error)) {
	i, _ := inTime(p, inspections, func(ctx context.Context) (*pool.Inspection, error) {
		i, err := ask(ctx, p.setup.timeout())
		return &i, err
	})
	if i == nil || (i.Mode == "" && p.report.Mode != "") { // a failure must not erase an earlier result
		return
	}
	if i.RoundTrip == 0 {
		i.RoundTrip = p.report.RoundTrip
	}
	for _, text := range []*string{
		&i.Server, &i.Version, &i.Mode, &i.Role, &i.RunID, &i.History,
		&i.Persistence.Log, &i.Persistence.Fsync, &i.Persistence.Snapshots, &i.Memory.Policy,
	} {
		*text = display.Sentence(*text)
	}
	p.report.Inspection = *i
}

// inspectMaster makes the report of a Redis Cluster describe the master of a checked lock, because a cluster client
// sends INFO to any server. It prefers a lock that can use the restart guard.
func (p *probe) inspectMaster() {
	cluster, ok := p.pool.(interface {
		InspectMaster(ctx context.Context, timeout time.Duration, name string) (pool.Inspection, error)
	})
	if !ok || p.report.Mode != "cluster" || p.unresponsive {
		return
	}
	tagged := slices.IndexFunc(p.report.targets, func(t targetReport) bool { return t.lock.State == AbilityYes && !t.untagged })
	name := p.targets[max(tagged, 0)].name
	p.inspect(func(ctx context.Context, timeout time.Duration) (pool.Inspection, error) {
		return cluster.InspectMaster(ctx, timeout, name)
	})
}

// readRegistrations reads the configurations that clients have stored on the node. It does not add the configuration
// that is being checked.
func (p *probe) readRegistrations() {
	r, ok := p.pool.(pool.Registrar)
	if !ok {
		p.report.Registrations.Why = unsupported
		return
	}
	registered, err := inTime(p, 1, func(ctx context.Context) (pool.Registrations, error) {
		return r.Register(ctx, pool.Registration{Timeout: p.setup.timeout()})
	})
	p.registered, p.report.Name, p.report.Registrations = registered, display.Sentence(registered.Name), p.ability(err)
}

// ability converts err, the result of a test, to an Ability. ErrQuarantined counts as success, because it shows that
// the restart guard works.
func (p *probe) ability(err error) Ability {
	switch {
	case err == nil:
		return Ability{State: AbilityYes}
	case errors.Is(err, pool.ErrQuarantined):
		return Ability{AbilityYes, p.style.Error(err)}
	case errors.Is(err, pool.ErrUnsupported):
		return Ability{AbilityNo, notProvided + strings.TrimPrefix(p.style.Error(err), "pool: ")}
	}
	return Ability{AbilityNo, strings.TrimSuffix(p.style.Error(err), ".")}
}

// test runs the given test of a feature, and returns the result as an Ability.
func (p *probe) test(ask func(context.Context, pool.Inspector) error) Ability {
	inspector, ok := p.pool.(pool.Inspector)
	switch {
	case p.unresponsive:
		return unknown
	case !ok:
		return Ability{AbilityUnknown, "the driver cannot test it"}
	}
	_, err := inTime(p, 1, func(ctx context.Context) (struct{}, error) { return struct{}{}, ask(ctx, inspector) })
	if request.Unanswered(err) || err != nil && p.ctx.Err() != nil {
		p.unresponsive = true
		p.fail(err)
		return unknown
	}
	return p.ability(err)
}

// dryRun tests whether the node would serve a request.
func (p *probe) dryRun(req pool.Request) Ability {
	return p.test(func(ctx context.Context, i pool.Inspector) error { return i.DryRun(ctx, req) })
}

// tryTarget tests which features the locks of a target can use on the node.
func (p *probe) tryTarget(t target) targetReport {
	lock := p.tryLock(t)
	if lock.State != AbilityYes {
		return targetReport{lock: lock, queue: Ability{State: lock.State}, fences: Ability{State: lock.State}}
	}
	no := Ability{AbilityNo, noHelperKeys}
	wait, fenced := p.acquire(t.name), p.acquire(t.name)
	wait.Wait, fenced.Fenced = true, true
	switch {
	case pool.HasHelperKeys(t.name):
		return targetReport{lock: lock, queue: p.dryRun(wait), fences: p.dryRun(fenced)}
	case pool.CanFence(t.name):
		return targetReport{lock: lock, queue: no, fences: p.dryRun(fenced)}
	}
	return targetReport{lock: lock, queue: no, fences: no}
}

// tryLock tests whether this client can acquire, extend and release the locks of a target.
func (p *probe) tryLock(t target) Ability {
	if pool.IsHelperKey(t.name) {
		return Ability{AbilityNo, "this name is reserved for a helper key of another lock: use another name"}
	}
	lock := p.dryRun(p.acquire(t.name))
	p.report.moved = p.report.moved || moved(lock)
	if t.unnamed && strings.HasPrefix(lock.Why, "NOPERM") {
		return Ability{AbilityUnknown, fmt.Sprintf("this user may not use every name (%s); name the locks to check, such as \"app:*\"", lock.Why)}
	}
	if lock.State != AbilityYes || p.report.Mode == "standalone" {
		return lock
	}
	for _, name := range t.otherSlots {
		other := p.dryRun(p.acquire(name))
		p.report.moved = p.report.moved || moved(other)
		if t.prefix && other.State == AbilityNo {
			return other
		}
	}
	return lock
}

// moved reports whether the server has answered that the lock belongs to another server of a Redis Cluster.
func moved(a Ability) bool { return strings.HasPrefix(a.Why, "MOVED") }

// tryGuard tests the restart guard. A node grants no locks for a while after the guard is first used on it. If the
// locks are configured with the guard, this test counts as a use. Operators can thus run a check early, so that the
// wait is over before clients need locks.
func (p *probe) tryGuard() {
	if p.report.rehashes {
		return
	}
	for i, t := range p.targets {
		switch state := p.report.targets[i].lock.State; {
		case state == AbilityYes:
			p.report.noteGuard(i, p.testGuard(t.name))
		case state == AbilityUnknown && p.report.Mode != "cluster": // in a Redis Cluster, the result depends on the name
			p.report.noteGuard(i, p.testGuard(""))
		}
	}
}

// testGuard tests the restart guard with the name of a lock, or without one. Only the server can tell whether the lock
// is in the slot of the guard's record, because a hook of the client can change both keys.
func (p *probe) testGuard(name string) Ability {
	return p.test(func(ctx context.Context, i pool.Inspector) error {
		return i.Guard(ctx, p.setup.timeout(), name, p.setup.Guard)
	})
}

// noteGuard records the result of a test of the restart guard for a target.
func (n *NodeReport) noteGuard(target int, a Ability) {
	switch {
	case crossSlot.MatchString(a.Why):
		n.targets[target].untagged = true
	case a.State != AbilityUnknown || n.guard.State == AbilityUnknown:
		n.guard = a
	}
}

// tryNotifications subscribes to a channel, and ends the subscription when the server has confirmed it.
func (p *probe) tryNotifications() {
	listener, ok := p.pool.(pool.Listener)
	switch {
	case !ok:
		p.report.Notifications = Ability{AbilityNo, unsupported}
		return
	case p.unresponsive:
		return
	}
	up, err := inTime(p, 1, func(ctx context.Context) (bool, error) {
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
		p.report.Notifications = Ability{State: AbilityYes}
	case request.Unanswered(err):
		p.report.Notifications = Ability{AbilityNo, p.style.Sprintf("no message arrived within %v", p.setup.NodeTimeout)}
	case p.ctx.Err() == nil:
		why := strings.TrimPrefix(fmt.Sprint(err), pool.ErrNoNotifications.Error())
		p.report.Notifications = Ability{AbilityNo, cmp.Or(display.Sentence(strings.Trim(why, ":\n ")), unsupported)}
	}
}
