package main

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/internal/report"
)

//go:embed overload.md
var loadMethod string

// A goal limits a figure of the drop-in and of Do in each of some situations.
type goal struct {
	what    string
	applies func(situation) bool
	atLeast bool // false if limit is a maximum
	limit   float64
	figure  func(run, contender) float64
}

var goals = []goal{
	{"1.5 times the capacity: finished in time / redsync's", under(deadlines150), true, 1.1, inTimeRatio},
	{"twice the capacity, one server: finished in time / redsync's", twiceOnOneServer, true, 1.1, inTimeRatio},
	{"twice the capacity, three servers or polling: the same", twiceElsewhere, true, 1.1, inTimeRatio},
	{"10 times the capacity: finished in time / redsync's", under(deadlines1000), true, 1, inTimeRatio},
	{"permits at twice their capacity: finished in time / capacity", under(permits200), true, 0.8, inTimeShare},

	// Below the capacity, the limits are the figures of release 0.3.0, with a margin for noise.
	{"below the capacity: late or failed requests", belowCapacity, false, 0, lateRequests},
	{"below the capacity: p99 wait / redsync's", belowCapacity, false, 0.6, p99Ratio},
	{"below the capacity, notified: overtaken calls in %", notifiedBelowCapacity, false, 9, overtakenPercent},
	{"below the capacity, polling: overtaken calls in %", pollingBelowCapacity, false, 30, overtakenPercent},
	{"below the capacity: median handoff / redsync's", belowCapacity, false, 0.18, gapRatio},
	{"all loads: second holders, lost locks and crashed processes", under(deadlineLoads...), false, 0, harm},
}

func under(loads ...load) func(situation) bool {
	return func(s situation) bool { return slices.Contains(loads, s.Load) }
}

func twiceOnOneServer(s situation) bool {
	return s.Load == deadlines200 && s.Deployment == oneServer && !s.polls()
}

func twiceElsewhere(s situation) bool { return s.Load == deadlines200 && !twiceOnOneServer(s) }

func belowCapacity(s situation) bool { return s.Load.hasDeadlines() && demands[s.Load].Share < 1 }

func notifiedBelowCapacity(s situation) bool { return belowCapacity(s) && !s.polls() }

func pollingBelowCapacity(s situation) bool { return belowCapacity(s) && s.polls() }

func inTimeRatio(r run, c contender) float64 {
	return float64(r.figures[c].inTime) / float64(r.figures[original].inTime)
}

func inTimeShare(r run, c contender) float64 { return float64(r.figures[c].inTime) / r.capacity }

func lateRequests(r run, c contender) float64 { return float64(r.figures[c].late) }

func p99Ratio(r run, c contender) float64 {
	return float64(r.figures[c].p99()) / float64(r.figures[original].p99())
}

func overtakenPercent(r run, c contender) float64 {
	return 100 * float64(r.figures[c].overtaken) / float64(r.figures[c].calls)
}

func gapRatio(r run, c contender) float64 {
	return float64(r.figures[c].gap()) / float64(r.figures[original].gap())
}

func harm(r run, c contender) float64 {
	f := r.figures[c]
	return float64(f.secondHolders + f.lost + f.crashes)
}

// worst returns the worst figure of a contender, and whether that figure meets the goal. The figure is empty if the
// contender took part in no row.
func (g goal) worst(rows []row, c contender) (figure string, met bool) {
	var all []float64
	for _, r := range rows {
		if !r.missing() && slices.Contains(r.Load.contenders(), c) {
			all = append(all, g.figure(r.sum(), c))
		}
	}
	switch {
	case all == nil:
		return "", true
	case g.atLeast:
		return number(slices.Min(all)), slices.Min(all) >= g.limit
	}
	return number(slices.Max(all)), slices.Max(all) <= g.limit
}

// goalsTable returns a table of the goals that apply to some of the rows. A goal with a missing row is not met.
func goalsTable(rows []row) string {
	table := [][]string{{"in the worst situation", "goal", "drop-in", "`Do`", "met"}}
	for _, g := range goals {
		own := filter(rows, g.applies)
		if len(own) == 0 {
			continue
		}
		sign, met := "≤ ", "**no**"
		if g.atLeast {
			sign = "≥ "
		}
		ofDropIn, dropInMeets := g.worst(own, dropIn)
		ofDo, doMeets := g.worst(own, do)
		if dropInMeets && doMeets && !slices.ContainsFunc(own, row.missing) {
			met = "yes"
		}
		table = append(table, []string{g.what, fmt.Sprint(sign, g.limit), ofDropIn, ofDo, met})
	}
	return report.Table(table)
}

var loadColumns = []column{
	{"finished in time", func(f figures) string { return fmt.Sprint(f.inTime) }},
	{"late or failed", func(f figures) string { return fmt.Sprint(f.late) }},
	{"p99 wait in ms", func(f figures) string { return milliseconds(f.p99()) }},
	{"overtaken", func(f figures) string { return fmt.Sprint(f.overtaken) }},
	{"median handoff in ms", func(f figures) string {
		if f.gaps == nil {
			return "-"
		}
		return fmt.Sprintf("%.1f", 1000*f.gap().Seconds())
	}},
	{"failed GETs", func(f figures) string { return fmt.Sprint(len(f.getErrors)) }},
	{"p99 GET in ms", func(f figures) string { return milliseconds(f.getP99()) }},
}

// loadResults returns the goals and the figures of rows with deadlines. It is empty without rows.
func loadResults(rows []row) string {
	if len(rows) == 0 {
		return ""
	}
	table := [][]string{{"situation", "capacity"}}
	for _, c := range loadColumns {
		table[0] = append(table[0], c.title)
	}
	table[0] = append(table[0], "CPU")
	for _, r := range rows {
		for _, one := range r.runs {
			line := []string{strings.Join(r.values(), ", "), fmt.Sprintf("%.0f", one.capacity)}
			table = append(table, slices.Concat(line, one.cells(r.Load), []string{one.busy}))
		}
	}
	return fmt.Sprintf("%s\nEach cell shows redsync / the drop-in / `Do`. With permits, a cell shows only `Do`.\n\n%s",
		goalsTable(rows), report.Table(table))
}

// overloadSummary returns a paragraph on the plain locks above their capacity. It is empty without such rows.
func overloadSummary(rows []row) string {
	var ratios []float64
	for _, r := range filter(rows, under(deadlines150, deadlines200, deadlines1000)) {
		if !r.missing() {
			ratios = append(ratios, inTimeRatio(r.sum(), dropIn), inTimeRatio(r.sum(), do))
		}
	}
	if ratios == nil {
		return ""
	}
	return fmt.Sprintf("\nOn an [overloaded lock](#requests-with-deadlines), the drop-in and `Do` finish %s to %s times as many requests in time as redsync.\n",
		number(slices.Min(ratios)), number(slices.Max(ratios)))
}
