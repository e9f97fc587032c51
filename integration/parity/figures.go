package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// A span is an interval on soak.Clock.
type span struct{ from, to time.Duration }

// figures contains the results of one contender.
type figures struct {
	crashes       int // of processes
	secondHolders int
	calls         int
	failed        int
	lost          int
	turns         int
	connections   int // the sum of the peaks of all processes
	opened        int // connections, since the start of the load
	closed        int
	waits         []time.Duration
	handoffs      []time.Duration
	errors        []string // of failed calls and lost locks
	getLatencies  []time.Duration
	getErrors     []string // one for each failed GET
}

func (f figures) p99() time.Duration { return report.Quantile(f.waits, 0.99) }

func (f figures) getP99() time.Duration { return report.Quantile(f.getLatencies, 0.99) }

// evaluate returns the figures of a team. It counts the turns that began in the given span. A call without an answer has
// waited until the deadline.
func evaluate(logs []Log, counted span, deadline time.Duration) figures {
	var f figures
	holds := make(map[int][]Call)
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
			}
			if c.Staged {
				continue
			}
			f.calls++
			f.waits = append(f.waits, cmp.Or(c.Answered, deadline)-c.Called)
			if c.Held && counted.from <= c.Answered && c.Answered < counted.to {
				f.turns++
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
	}
	for _, calls := range holds {
		slices.SortFunc(calls, func(a, b Call) int { return cmp.Compare(a.Answered, b.Answered) })
		f.secondHolders += secondHolders(calls)
		f.handoffs = append(f.handoffs, handoffTimes(calls)...)
	}
	return f
}

func (f *figures) addGets(gets []Get) {
	for _, g := range gets {
		f.getLatencies = append(f.getLatencies, g.Latency)
		if g.Error != "" {
			f.getErrors = append(f.getErrors, g.Error)
		}
	}
}

// secondHolders returns how many holds of one lock began during an earlier, valid hold. The holds are sorted by their
// start.
func secondHolders(holds []Call) (n int) {
	var taken time.Duration // the latest end so far
	for _, c := range holds {
		if c.Answered < taken {
			n++
		}
		taken = max(taken, c.Ended)
	}
	return n
}

// handoffTimes returns a duration for each hold whose call was waiting at the end of another hold. The duration begins
// at the first such end, so it includes the turns of calls that overtook the waiter. The holds are sorted by their start.
func handoffTimes(holds []Call) (times []time.Duration) {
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
		lost:          f.lost + g.lost,
		turns:         f.turns + g.turns,
		connections:   f.connections + g.connections,
		opened:        f.opened + g.opened,
		closed:        f.closed + g.closed,
		waits:         slices.Concat(f.waits, g.waits),
		handoffs:      slices.Concat(f.handoffs, g.handoffs),
		errors:        slices.Concat(f.errors, g.errors),
		getLatencies:  slices.Concat(f.getLatencies, g.getLatencies),
		getErrors:     slices.Concat(f.getErrors, g.getErrors),
	}
}
