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
	waits         []time.Duration
	handoffs      []time.Duration
	errors        []string // of failed calls and lost locks
}

func (f figures) p99() time.Duration { return report.Quantile(f.waits, 0.99) }

// evaluate returns the figures of a team. It counts the turns that began in the given span. A call without an answer has
// waited until the deadline.
func evaluate(logs []Log, counted span, deadline time.Duration) figures {
	var f figures
	holds := make(map[int][]Call)
	for _, log := range logs {
		f.connections += log.Connections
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
		f.crashes + g.crashes, f.secondHolders + g.secondHolders, f.calls + g.calls, f.failed + g.failed, f.lost + g.lost,
		f.turns + g.turns, f.connections + g.connections, slices.Concat(f.waits, g.waits), slices.Concat(f.handoffs, g.handoffs),
		slices.Concat(f.errors, g.errors),
	}
}
