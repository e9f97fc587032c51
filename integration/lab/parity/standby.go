package main

import (
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

// The load long-holds.
const (
	longLocks    = 40
	longDuration = 20 * time.Second
	longEventAt  = 6 * time.Second // each holder has renewed its lock by then

	standbyDelay = time.Second // after the holder's call
	standbyHold  = 50 * time.Millisecond

	shortInterval = 20 * time.Millisecond
	shortTimeout  = time.Second

	// The load continues at least this long after the event. A pause lasts up to one expiry and a second, from a moment
	// that a client can place up to 2 s after the event.
	aftermath = peer.Expiry + 3*time.Second
)

// The processes of the load long-holds.
const (
	holderProcess = iota
	standbyProcess
	shortProcess
	longProcesses // their number
)

// longPlans returns the plans of the load long-holds. The holds begin evenly over one interval of the renewals, so that
// the event meets each lock in another phase.
func longPlans(duration time.Duration) []workload.Plan {
	var holders, standbys, short []workload.Arrival
	for lock := range longLocks {
		at := peer.Expiry / 3 * time.Duration(lock) / longLocks
		holders = append(holders, workload.Arrival{At: at, Hold: duration - at, Lock: lock})
		standbys = append(standbys, workload.Arrival{At: at + standbyDelay, Hold: standbyHold, Lock: lock})
	}
	for i := range int(duration / shortInterval) {
		at := time.Duration(i) * shortInterval
		short = append(short, workload.Arrival{At: at, Hold: freeHold, Timeout: shortTimeout, Lock: longLocks + i})
	}
	return []workload.Plan{
		holderProcess:  {Arrivals: holders},
		standbyProcess: {Arrivals: standbys},
		shortProcess:   {Arrivals: short},
	}
}

// validateLongHolds returns an error unless the event has met a working holder of each lock, and the load has outlasted
// the pause. Without that, a count of 0 would prove nothing. The argument during is the time of the event.
func (o observation) validateLongHolds(during span) error {
	if left := o.To - during.to; left < aftermath {
		return fmt.Errorf("the load ended %v after the event, and must last %v longer than the event", left, aftermath)
	}
	for c, logs := range o.Logs {
		for _, call := range logs[holderProcess].Calls {
			if work := (span{call.Answered, call.Ended}); !call.Held || !work.contains(during.from) {
				return fmt.Errorf("%s did not hold lock %d when the event began", contender(c), call.Lock)
			}
		}
	}
	return nil
}
