package sim

import "time"

// In the scenarios of this file, replicas call Once at several ticks of a schedule. Each call has its own goroutine, so a job
// can still run at the next tick.

// hasTicks reports whether a seed with Once has such a scenario. The salt is chosen so that the seeds of the tests in this
// package keep their scenarios.
func hasTicks(seed uint64) bool { return mix(seed, 0x71ca)%2 == 0 }

// A schedule describes the ticks of a job.
type schedule struct {
	ticks    int
	period   time.Duration
	duration time.Duration // the argument of Once
	skew     time.Duration // how far the calls of one tick can be apart
}

func (p schedule) length() time.Duration { return time.Duration(p.ticks) * p.period }

// A jobKind tells how the runs of one tick end.
type jobKind uint8

const (
	soundJob   jobKind = iota // each run succeeds
	flakyJob                  // some runs fail
	stoppedJob                // some replicas are stopped in order
	riskyJob                  // some runs kill their replica
	fatalJob                  // each run kills its replica
)

// addTicks replaces the clients and faults of s.
func (g *generator) addTicks(s *scenario) {
	s.unit = pick(g, time.Second, time.Second, defaultExpiry)
	s.guarded, s.reconfigures = false, false
	s.old |= s.new
	s.new = s.old

	p := schedule{ticks: 2 + g.IntN(3), period: g.between(max(2*minOnce, s.unit), 10*s.unit)}
	p.duration = max(minOnce, g.share(p.period, 0.2, 0.8))
	p.skew = pick(g, time.Millisecond, p.duration/10, p.duration*3/4)

	model := s.clients[0]
	s.clients = make([]clientSpec, pick(g, 1, 2, 2, 3, 3, 4))
	for i := range s.clients {
		s.clients[i] = clientSpec{
			part: g.part(), composite: true, rate: g.rate(model.drift), expiry: s.unit, drift: model.drift, driver: model.driver,
			fenced: model.fenced, tries: forever,
		}
	}
	for tick := range p.ticks {
		g.addTick(s, p, time.Duration(tick)*p.period)
	}

	g.highLatency, s.highLatency = false, false
	s.latencies = nil
	g.network(s)
	s.faults = nil
	pick(g, g.noFault, g.newMastersAfterRun, g.killedReplica, g.newMasters, g.newMastersAfterExit, g.anyFaults)(s, p)
	s.parts = g.parts
}

// addTick adds the calls of the tick at the given time. The first replica misses no tick.
func (g *generator) addTick(s *scenario, p schedule, at time.Duration) {
	kind := pick(g, soundJob, soundJob, soundJob, soundJob, flakyJob, stoppedJob, riskyJob, fatalJob)
	length := g.jobLength(p)
	for i := range s.clients {
		if i > 0 && g.chance(0.1) {
			continue
		}
		cy := cycle{part: g.part(), method: byOnce, minHold: p.duration, thinkTime: at + g.upTo(p.skew), workTime: length}
		cy.timeout = time.Duration(len(s.clients)) * (length + 2*s.unit + p.period/2)
		switch {
		case kind == flakyJob && g.chance(0.6):
			cy.result = fails
		case kind == stoppedJob && g.chance(0.7):
			cy.timeout = time.Duration(i)*(length/2+s.unit) + g.upTo(length)
		case kind == riskyJob && g.chance(0.4), kind == fatalJob:
			cy.plan.fatal = true
		}
		c := &s.clients[i]
		c.workers = append(c.workers, worker{cycles: []cycle{cy}})
	}
}

// jobLength returns how long the job of one tick works.
func (g *generator) jobLength(p schedule) time.Duration {
	short := g.between(p.duration/100, p.duration)
	beyondDuration := p.duration + g.upTo(p.period-p.duration)
	untilNextTick := p.period - g.between(time.Millisecond, p.period/4)
	beyondPeriod := g.share(p.period, 1, 1.5)
	return pick(g, short, short, beyondDuration, untilNextTick, beyondPeriod)
}

func (g *generator) noFault(*scenario, schedule) {}

// killedReplica kills a client at any time.
func (g *generator) killedReplica(s *scenario, p schedule) {
	s.faults = append(s.faults, fault{part: g.part(), kind: kill, client: g.IntN(len(s.clients)), at: g.upTo(p.length())})
}

// newMasters lets most nodes lose their latest writes, usually together with their master.
func (g *generator) newMasters(s *scenario, p schedule) {
	at := time.Duration(g.IntN(p.ticks))*p.period + g.upTo(p.duration)
	f := fault{kind: pick(g, restartEmpty, restartEmpty, restartOld, promote, promote, replace, evict), at: at}
	if f.kind != evict {
		f.d = g.between(time.Millisecond, time.Second)
		f.extent = g.between(p.period/100, p.period)
	}
	for f.node = range s.nodes {
		if f.node <= len(s.nodes)/2 || g.chance(0.5) {
			f.part = g.part()
			s.faults = append(s.faults, f)
		}
	}
}

// newMastersAfterRun is like newMasters, but most of the retention of a run is left.
func (g *generator) newMastersAfterRun(s *scenario, p schedule) {
	g.newMasters(s, p)
	run := pick(g, s.clients[0].workers...).cycles[0]
	at := run.thinkTime + run.workTime + g.upTo(p.duration/4)
	for i := range s.faults {
		s.faults[i].at = at
	}
}

// newMastersAfterExit is like newMasters, but only the replicas that have skipped the job still know of it.
func (g *generator) newMastersAfterExit(s *scenario, p schedule) {
	g.newMasters(s, p)
	for _, c := range s.clients {
		for _, w := range c.workers {
			w.cycles[0].plan.exits = true
		}
	}
}

// anyFaults spreads random faults over the schedule.
func (g *generator) anyFaults(s *scenario, p schedule) {
	for range pick(g, 1, 2, 4) {
		f := g.fault(s)
		f.at = g.upTo(p.length())
		s.faults = append(s.faults, f)
	}
}
