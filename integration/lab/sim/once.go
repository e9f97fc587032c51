package sim

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// Only the seeds of this file have calls of Once, which are composite calls. Their scenarios begin as ordinary ones, and the
// generator then converts all clients. A few of these seeds deliver the value of a detached lock twice instead. Half of the seeds
// play a schedule: see ticks.go.

// firstOnceSeed is the first seed whose scenario has calls of Once. These seeds end at firstHotSeed.
const firstOnceSeed = firstHotSeed * 3 / 4

func hasOnce(seed uint64) bool { return firstOnceSeed <= seed && seed < firstHotSeed }

// The limits of Once. The judge does not trust the constants of the lock.
const (
	minOnce       = time.Second
	maxAfterJob   = 10 * time.Second // the longest retention that counts from the end of the job
	pollsAfterJob = 4                // the least number of polls of a standby during that retention
)

// addOnce converts all clients of s, so that they call Once with the same duration.
func (g *generator) addOnce(s *scenario) {
	s.composite = true
	if hasTicks(s.seed) {
		g.addTicks(s)
		return
	}
	d := g.between(minOnce, max(3*minOnce, 4*s.unit))
	plan := func(_ *scenario, cy *cycle) { cy.method, cy.minHold = byOnce, d }
	if s.deliversTwice = !s.reconfigures && g.chance(0.1); s.deliversTwice {
		plan = g.secondTakerPlan
	}
	guardsRetention := g.chance(0.5)
	for i := range s.clients {
		c := &s.clients[i]
		c.dropIn, c.oneValue = false, false
		g.convertClient(s, c, plan)
		if c.guard > 0 && guardsRetention {
			c.guard = max(c.guard, d)
		}
	}
	if !s.deliversTwice && !s.reconfigures && s.unit >= minOnce && g.chance(0.2) {
		g.evictedJob(s)
	}
	if s.letsCallsSucceed() {
		g.makePersistent(s)
	}
	s.parts = g.parts
}

// secondTakerPlan is like handOverPlan. It leaves out Extend, which takes a lock over without changing its value.
func (g *generator) secondTakerPlan(s *scenario, cy *cycle) {
	if g.handOverPlan(s, cy); cy.method == byLock {
		cy.method = byDo
	}
}

// evictedJob rewrites s to produce a sequence of events that random scenarios hardly ever contain. The second client stands by
// for a while, and then all nodes lose the key of the first client, which cannot learn of that.
func (g *generator) evictedJob(s *scenario) {
	job := cycle{method: byOnce, minHold: minOnce, timeout: 20 * s.unit, workTime: 5 * s.unit}
	standby := job
	standby.thinkTime, standby.workTime = s.unit/4, s.unit/2
	g.twoCycles(s, job, standby)
	for i := range s.clients {
		s.clients[i].composite, s.clients[i].tries = true, forever
	}
	at := g.share(s.unit, 1.5, 3)
	s.faults = []fault{{part: g.part(), kind: partition, node: -1, client: 0, at: at, d: g.upTo(2 * s.unit)}}
	for node := range s.nodes {
		s.faults = append(s.faults, fault{part: g.part(), kind: evict, node: node, at: at})
	}
}

// once calls Once, and checks whether it tells that it has called the job.
func (k *compositeCall) once(ctx context.Context) error {
	w := k.client.world
	ran, err := k.client.lockers[k.state.epoch].Once(ctx, lockNames[0], k.cycle.minHold, k.job, k.option)
	w.mu.Lock()
	defer w.mu.Unlock()
	if called := k.began != never; ran != called {
		w.judge.report(ruleResult, "%v returned ran = %v, want %v", k, ran, called)
	}
	return err
}

// job is the job of Once. Like many real jobs, it returns nil if it is told to stop, unless its cycle fails.
func (k *compositeCall) job(ctx context.Context) error {
	err := k.work(ctx)
	w, live := k.client.world, ctx.Err() == nil
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && live && !k.client.killed {
		w.judge.successes = append(w.judge.successes, success{k, w.now()})
	}
	return err
}

// dieIfFatal kills the client if its job does that, and was not stopped before.
func (k *compositeCall) dieIfFatal(ctx context.Context) {
	c, w := k.client, k.client.world
	if !k.cycle.plan.fatal || ctx.Err() != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.die("is killed by its job")
}

// die kills the client for the given reason, unless it is dead. The caller holds the world's mu.
func (c *client) die(reason string) {
	w := c.world
	if c.killed {
		return
	}
	if w.log != nil {
		w.logEvent(w.now(), c.name, "%s", reason)
	}
	c.kill(w.now())
	w.countFault(kill)
}

var _ protocol.Reader = (*link)(nil)

// Read implements [protocol.Reader]. A standby reads the key of a node that grants no locks.
func (l *link) Read(ctx context.Context, req protocol.Request) (protocol.Entry, error) {
	l.world.judge.checkAnyCaller(ctx, l, "Read")
	key := l.requestKey(req)
	l.client.maybePause(key, 1)
	defer l.client.maybePause(key, 2)
	entry, err := l.redis.Read(&requestContext{Context: ctx, key: key}, req)
	l.world.mu.Lock()
	defer l.world.mu.Unlock()
	l.world.judge.entryShown(l.client, entry)
	return entry, err
}

// Scan implements [protocol.Reader]. No scenario calls it.
func (l *link) Scan(context.Context, protocol.Request, func([]protocol.Entry)) error {
	return errors.ErrUnsupported
}

// read simulates the script read.lua, except that it counts no waiting clients.
func (s *server) read(t time.Duration, args []any) []any {
	k := s.find(lockIndex(args[3]), t)
	if k.value == "" {
		return []any{}
	}
	return []any{k.value, k.expires - s.milliseconds(t), int64(0)}
}
