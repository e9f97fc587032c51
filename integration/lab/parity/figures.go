package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

// A span is an interval on soak.Clock.
type span struct{ from, to time.Duration }

func (s span) contains(t time.Duration) bool { return s.from <= t && t < s.to }

// figures contains the results of one contender.
type figures struct {
	crashes       int // of processes
	secondHolders int
	calls         int
	failed        int
	unserved      int // failed calls that were still waiting for their lock at the benchmark's limit
	lost          int
	turns         int
	inTime        int // requests whose work ended in the counted span, and before their deadlines
	late          int // requests that failed or missed their deadlines, during the whole load
	overtaken     int
	connections   int // the sum of the peaks of all processes
	opened        int // connections, since the start of the load
	closed        int
	waits         []time.Duration
	handoffs      []time.Duration
	gaps          []time.Duration // from the end of a hold to the start of the next, if that call was waiting
	errors        []string        // of failed calls and lost locks
	getLatencies  []time.Duration
	getErrors     []string // one for each failed GET
}

func (f figures) p99() time.Duration { return report.Quantile(f.waits, 0.99) }

func (f figures) getP99() time.Duration { return report.Quantile(f.getLatencies, 0.99) }

// evaluate returns the figures of a team. It counts the turns that began in the given span. A call without an answer has
// waited until the deadline. A plain lock has one permit.
func evaluate(logs []Log, permits int, counted span, deadline time.Duration) figures {
	var f figures
	holds := make(map[int][]workload.Call)
	for _, log := range logs {
		f.connections += log.Connections.Peak
		f.opened += log.Connections.Opened
		f.closed += log.Connections.Closed
		f.addGets(log.Gets)
		if log.Crashed {
			f.crashes++
		}
		for _, c := range log.Calls {
			if c.Held && c.Ended > c.Answered {
				holds[c.Lock] = append(holds[c.Lock], c)
			} else {
				f.addCall(c, counted, deadline)
			}
		}
	}
	for _, calls := range holds {
		workload.SortByStart(calls)
		f.secondHolders += markDisplaced(calls, permits)
		for _, c := range calls {
			f.addCall(c, counted, deadline)
		}
		f.overtaken += workload.Overtaken(calls)
		if permits == 1 {
			f.gaps = append(f.gaps, workload.Gaps(calls)...)
		}
		f.handoffs = append(f.handoffs, handoffTimes(calls)...)
	}
	return f
}

// unservedCalls counts the calls that did not acquire their lock, and waited for at least the given limit.
func unservedCalls(logs []Log, limit time.Duration) (n int) {
	for _, log := range logs {
		for _, c := range log.Calls {
			waited := c.Answered == 0 || c.Answered-c.Called >= limit
			if waited && !c.Held && !c.Staged {
				n++
			}
		}
	}
	return n
}

// addCall counts a call of the load. A call with an error is either a lost lock or a failed call.
func (f *figures) addCall(c workload.Call, counted span, deadline time.Duration) {
	if c.Staged {
		return
	}
	f.calls++
	f.waits = append(f.waits, cmp.Or(c.Answered, deadline)-c.Called)
	if c.Held && counted.contains(c.Answered) {
		f.turns++
	}
	if c.InTime && counted.contains(c.Ended) {
		f.inTime++
	}
	if c.Deadline != 0 && !c.InTime {
		f.late++
	}
	if c.Lost {
		f.lost++
	} else if c.Error != "" {
		f.failed++
	}
	if c.Error != "" {
		f.errors = append(f.errors, c.Error)
	}
}

func (f *figures) addGets(gets []Get) {
	for _, g := range gets {
		f.getLatencies = append(f.getLatencies, g.Latency)
		if g.Error != "" {
			f.getErrors = append(f.getErrors, g.Error)
		}
	}
}

// markDisplaced returns how many holds of one lock began while earlier, valid holds occupied all permits. It marks the
// displaced holds as lost, whatever their library has reported. With several permits, the oldest holds count as displaced.
// The holds are sorted by their start.
func markDisplaced(holds []workload.Call, permits int) (secondHolders int) {
	var holders []*workload.Call
	for i, c := range holds {
		holders = slices.DeleteFunc(holders, func(h *workload.Call) bool { return h.Ended <= c.Answered })
		holders = append(holders, &holds[i])
		if excess := len(holders) - permits; excess > 0 {
			secondHolders++
			for _, h := range holders[:excess] {
				h.Lost, h.InTime = true, false
			}
		}
	}
	return secondHolders
}

// handoffTimes returns a duration for each hold whose call was waiting at the end of another hold. The duration begins
// at the first such end, so it includes the turns of calls that overtook the waiter. The holds are sorted by their start.
func handoffTimes(holds []workload.Call) (times []time.Duration) {
	for i, c := range holds {
		first := i
		for first > 0 && holds[first-1].Ended > c.Called {
			first--
		}
		if first < i {
			times = append(times, c.Answered-holds[first].Ended)
		}
	}
	return times
}

// plus returns the figures of two runs together.
func (f figures) plus(g figures) figures {
	return figures{
		crashes:       f.crashes + g.crashes,
		secondHolders: f.secondHolders + g.secondHolders,
		calls:         f.calls + g.calls,
		failed:        f.failed + g.failed,
		unserved:      f.unserved + g.unserved,
		lost:          f.lost + g.lost,
		turns:         f.turns + g.turns,
		inTime:        f.inTime + g.inTime,
		late:          f.late + g.late,
		overtaken:     f.overtaken + g.overtaken,
		connections:   f.connections + g.connections,
		opened:        f.opened + g.opened,
		closed:        f.closed + g.closed,
		waits:         slices.Concat(f.waits, g.waits),
		handoffs:      slices.Concat(f.handoffs, g.handoffs),
		gaps:          slices.Concat(f.gaps, g.gaps),
		errors:        slices.Concat(f.errors, g.errors),
		getLatencies:  slices.Concat(f.getLatencies, g.getLatencies),
		getErrors:     slices.Concat(f.getErrors, g.getErrors),
	}
}
