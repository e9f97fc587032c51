// Package workload plans requests for locks, makes and records the calls, and evaluates the order of the holds. All
// times are those of soak.Clock, which the processes of a machine share.
package workload

import (
	"math/rand/v2"
	"time"
)

// An Arrival is a request for a lock. Its time counts from the start of the load.
type Arrival struct {
	At, Hold time.Duration
	Lock     int
	Timeout  time.Duration // from the arrival until the caller gives up; 0 leaves that to the [Demand]
}

// A Plan contains the calls of one process.
type Plan struct {
	Arrivals []Arrival // each arrival starts at its time, even if earlier calls still wait

	// If Hold is not 0, the process acquires lock 0 in a loop, and pauses after each release.
	Hold, Pause time.Duration
}

// Poisson returns a plan for each process. Requests arrive at random times and at random processes, with the given total
// rate per second. The function request returns request number i. The result is the same in each run.
func Poisson(processes int, rate float64, duration time.Duration, request func(i int, at time.Duration, random *rand.Rand) Arrival) []Plan {
	plans := make([]Plan, processes)
	random := rand.New(rand.NewPCG(1, 2))
	for i, at := 0, time.Duration(0); at < duration; i++ {
		p := &plans[random.IntN(processes)]
		p.Arrivals = append(p.Arrivals, request(i, at, random))
		at += time.Duration(random.ExpFloat64() / rate * float64(time.Second))
	}
	return plans
}

// LocalRoundTrip is the nominal time of a command to a server on the same machine.
const LocalRoundTrip = 500 * time.Microsecond

// A Demand describes requests for one lock whose callers give up after some time.
type Demand struct {
	Share   float64 // of the capacity
	Permits int     // 1 for a plain lock
	Hold    time.Duration
	Timeout time.Duration // from the arrival of a request until its caller gives up
	HangUp  bool          // the context has no deadline, and is cancelled after the timeout, as with net/http
}

// Deadlines returns the usual demand with deadlines, at the given share of the capacity.
func Deadlines(share float64) Demand {
	return Demand{Share: share, Permits: 1, Hold: 20 * time.Millisecond, Timeout: 500 * time.Millisecond}
}

// Capacity returns how many requests can finish in a second if each handoff takes two round trips. With bookings, a lock
// can exceed this rate.
func (d Demand) Capacity(roundTrip time.Duration) float64 {
	return float64(d.Permits) / (d.Hold + 2*roundTrip).Seconds()
}

// WarmUp returns the duration at the start of a load in which turns and finished requests do not count. An overloaded
// queue serves its first requests in time, until its wait has grown to the timeout.
func (d Demand) WarmUp() time.Duration { return 3 * d.Timeout }

// Plans returns the plan of each process.
func (d Demand) Plans(processes int, roundTrip, duration time.Duration) []Plan {
	return Poisson(processes, d.Share*d.Capacity(roundTrip), duration, func(_ int, at time.Duration, _ *rand.Rand) Arrival {
		return Arrival{At: at, Hold: d.Hold}
	})
}
