package sim

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/internal/private"
)

// On a young server, Lead holds its lock for a while before it calls its function. The judge then needs two times: it checks the
// acquisition when a hook reports it, and the hold begins with the function.

// A delay is the time between Lead's acquisition of a lock and its function.
type delay struct {
	call    history.Call // the acquisition
	certain bool         // Lead must delay its function
}

// youth is the age beyond which no server seems young.
const youth = youngDelay + coarseness

// mayDelay reports whether a server that the client has met may seem young at the given time.
func (c *client) mayDelay(now time.Duration) bool {
	return c.spec.defaultPause() > 0 && slices.ContainsFunc(c.links, func(l *link) bool {
		return slices.ContainsFunc(l.sightings, func(s sighting) bool {
			slowness := time.Duration(float64(s.served-s.started) * c.spec.drift / 2)
			return !s.loaded && (!l.hasTrueClock() || now < s.started+youth+slowness+s.at-s.served)
		})
	})
}

// mustDelay reports whether one of the nodes of m is young at the given time, and is the only server that the client has met
// there.
func (m *mutex) mustDelay(now time.Duration) bool {
	for _, nodes := range m.rule() {
		for _, i := range nodes.Nodes() {
			l := m.client.links[i]
			met, certain := l.meetings(func(*identity) bool { return true })
			if certain && met[len(met)-1].at < now && l.isNewTo(met[0].identity) && now < met[0].started+youngDelay*9/10 {
				return true
			}
		}
	}
	return false
}

// isNewTo reports whether the client can only know by its age that the server with the given identity may have lost locks.
func (l *link) isNewTo(who *identity) bool {
	sawOther := slices.ContainsFunc(l.sightings, func(s sighting) bool { return !s.sameRun(who) })
	return !sawOther && !who.loaded && l.hasTrueClock() && l.world.s.nodes[l.node].disclosure == tells
}

// onDelay returns an option for Lead, which calls begins for each acquisition that may be followed by a delay.
func (c *client) onDelay(begins func()) redlatch.Option {
	if !c.world.s.hasYoungServers() {
		return func(private.Mutex) {} // so that most leaders have no hook
	}
	return func(m private.Mutex) {
		acquired := false // guarded by the world's mu; the program may later use the Mutex for other calls
		redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			c.world.mu.Lock()
			delays := e.Kind == redlatch.Acquired && !acquired && c.mayDelay(c.world.now())
			acquired = acquired || e.Kind == redlatch.Acquired
			c.world.mu.Unlock()
			if delays {
				begins()
			}
		})(m)
	}
}

// hasYoungServers reports whether a server may seem young at some time.
func (s *scenario) hasYoungServers() bool {
	return slices.ContainsFunc(s.nodes, func(n nodeSpec) bool { return n.age > 0 }) || slices.ContainsFunc(s.faults, func(f fault) bool {
		return f.kind == restart || f.kind == restartEmpty || f.kind == restartOld || f.kind == replace
	})
}

// beginDelay records and checks that Lead has acquired the lock of m, in a call that has begun at start.
func (c *client) beginDelay(ctx context.Context, m *mutex, start time.Duration) {
	call := history.Call{Value: m.Value(), Op: history.Lock, OK: true, Start: start}
	ok := c.finish(ctx, m, call, nil)
	w, j := c.world, c.world.judge
	w.mu.Lock()
	defer w.mu.Unlock()
	m.delay = new(delay)
	if !ok {
		return
	}
	i := slices.IndexFunc(j.calls, func(other history.Call) bool { return other.Value == call.Value })
	*m.delay = delay{j.calls[i], m.mustDelay(j.calls[i].End)}
	j.calls = slices.Delete(j.calls, i, i+1)
}

// endDelay records that the function under the lock of m begins, and checks the delay. It returns false if the client was killed.
func (c *client) endDelay(m *mutex) bool {
	w, j := c.world, c.world.judge
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.killed {
		return false
	}
	call := m.delay.call
	switch took := w.now() - call.End; {
	case m.delay.certain && took < youngDelay:
		j.report(rulePause, "%s's Lead began its work under %s after %v, although a server was young", c.name, call.Value, took)
	case took > youngDelay+slack:
		j.report(ruleDuration, "%s's Lead delayed its work under %s by %v", c.name, call.Value, took)
	}
	call.End, call.Until = w.now(), c.clock.timeOf(w.now(), m.Until())
	j.tries[call.Value].until = call.Until
	j.acquisitions[call.Value].at = call.End
	j.calls = append(j.calls, call)
	return true
}

// watchesRestart reports whether the leader h must notice a restart before the new leader r begins its work. The change set is
// the vote of the restarted server for r, and l leads from r to that server.
func (j *judge) watchesRestart(h, r *acquisition, l *link, set keyChange) bool {
	c, s := h.mutex.client, j.world.s
	leads := func(a *acquisition) bool {
		t := j.tries[a.value]
		return t != nil && t.function != nil && t.function.method == byLead
	}
	if !leads(h) || !leads(r) || c.spec.defaultPause() == 0 || !set.by.restarted || !l.isNewTo(set.by) {
		return false
	}
	disturbed := slices.ContainsFunc(s.faults, func(f fault) bool { return f.kind != restartEmpty || f.end() > set.at })
	return !disturbed && !s.highLatency && !s.hasShortTimeout(c.id) && c.spec.hookPause == 0
}
