package main

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

const (
	processes = 8 // of each contender

	slowHold = 300 * time.Millisecond // the first call of a steady load

	// The load many-names. Its long holds outlast a restart or a failover, so that a second holder can appear.
	names        = 100
	namesRate    = 75 // calls per second
	namesHold    = 50 * time.Millisecond
	namesLong    = 2 * time.Second
	namesLongOne = 20 // one in this many holds is long

	// The load handoffs. The other process waits at each release, and has time to acquire the lock during the pause.
	handoffHold  = 20 * time.Millisecond
	handoffPause = 10 * time.Millisecond

	// The load free-names. In a stall, its one process has many more waiting calls than pooled connections.
	freeInterval = 5 * time.Millisecond
	freeHold     = time.Millisecond

	// The load idle-pool. Its one process has more pooled connections than waiting calls, even in a stall of 1 s.
	idleInterval    = 150 * time.Millisecond
	idleConnections = 16
)

// steadyShares contains the share of the lock's capacity that each steady load uses.
var steadyShares = map[load]float64{steady20: 0.2, steady50: 0.5, steady80: 0.8}

// demands describes the loads whose requests have deadlines.
var demands = map[load]workload.Demand{
	deadlines50:   workload.Deadlines(0.5),
	deadlines80:   workload.Deadlines(0.8),
	deadlines150:  workload.Deadlines(1.5),
	deadlines200:  workload.Deadlines(2),
	deadlines1000: {Share: 10, Permits: 1, Hold: 50 * time.Millisecond, Timeout: 500 * time.Millisecond}, // with shorter holds, retries would use up two processors
	permits200:    {Share: 2, Permits: 5, Hold: 100 * time.Millisecond, Timeout: time.Second},
}

func (l load) hasDeadlines() bool { return demands[l].Timeout > 0 }

// contenders returns the contenders that support a load.
func (l load) contenders() []contender {
	if demands[l].Permits > 1 {
		return []contender{do}
	}
	return []contender{original, dropIn, do}
}

// hold returns the usual duration of the work under a busy lock. With shorter holds on three servers, the retries of
// redsync would use up two processors.
func (d deployment) hold() time.Duration {
	if d == threeServers {
		return 20 * time.Millisecond
	}
	return 5 * time.Millisecond
}

// turn returns the time to acquire, hold and release a lock without a booking. The capacity is one call for each turn.
func (d deployment) turn() time.Duration { return d.hold() + 2*d.roundTrip() }

// plans returns the plan of each process. The result depends only on the arguments.
func (l load) plans(d deployment, duration time.Duration) []workload.Plan {
	switch l {
	case manyNames:
		return workload.Poisson(processes, namesRate, duration, func(i int, at time.Duration, random *rand.Rand) workload.Arrival {
			if i%namesLongOne == 0 && at+namesLong < duration {
				return workload.Arrival{At: at, Hold: namesLong, Lock: random.IntN(names)}
			}
			return workload.Arrival{At: at, Hold: namesHold, Lock: random.IntN(names)}
		})
	case steady20, steady50, steady80:
		rate := steadyShares[l] / d.turn().Seconds()
		return workload.Poisson(processes, rate, duration, func(i int, at time.Duration, _ *rand.Rand) workload.Arrival {
			if i == 0 {
				return workload.Arrival{At: at, Hold: slowHold}
			}
			return workload.Arrival{At: at, Hold: d.hold()}
		})
	case deadlines50, deadlines80, deadlines150, deadlines200, deadlines1000, permits200:
		return demands[l].Plans(processes, d.roundTrip(), duration)
	case freeNames:
		return []workload.Plan{freePlan(freeInterval, duration)}
	case idlePool:
		return []workload.Plan{freePlan(idleInterval, duration)}
	case longHolds:
		return longPlans(duration)
	case handoffs:
		return []workload.Plan{{Hold: handoffHold, Pause: handoffPause}, {Hold: handoffHold, Pause: handoffPause}}
	case saturated, halfRedsync, sixRedsync:
		return slices.Repeat([]workload.Plan{{Hold: d.hold()}}, processes)
	}
	return nil
}

// freePlan returns a plan with one call for each interval. Each call has its own lock.
func freePlan(interval, duration time.Duration) workload.Plan {
	var p workload.Plan
	for i := range int(duration / interval) {
		p.Arrivals = append(p.Arrivals, workload.Arrival{At: time.Duration(i) * interval, Hold: freeHold, Lock: i})
	}
	return p
}

// onRedsync returns how many processes of each contender use redsync instead.
func (l load) onRedsync() int { return map[load]int{halfRedsync: processes / 2, sixRedsync: 6}[l] }

// eventTime returns when the event begins, from the start of a load with the given duration.
func (l load) eventTime(duration time.Duration) time.Duration {
	if l == longHolds {
		return longEventAt
	}
	return min(eventAt, duration/3)
}

// duration returns how long the load of a situation lasts by default.
func (s situation) duration() time.Duration {
	switch {
	case s.Load == longHolds:
		return longDuration
	case s.Load == sixRedsync || s.Load.hasDeadlines():
		return 10 * time.Second
	case s.Deployment == distantTLS && steadyShares[s.Load] > 0 && s.Event == noEvent: // the p99 wait needs more calls
		return 30 * time.Second
	case s.Deployment == distantTLS: // the lock allows only five turns a second
		return 8 * time.Second
	case s.Event == longStall: // the load continues after the stall
		return 8 * time.Second
	case s.Event.endsMaster() && s.Deployment.promotes(): // the failover takes over 3 s
		return 7 * time.Second
	}
	return 5 * time.Second
}
