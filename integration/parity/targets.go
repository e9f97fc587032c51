package main

import (
	"fmt"
	"math"
	"slices"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// targetsTable returns a table of the targets. It omits targets whose rows were not measured, and is empty
// if it omits all targets.
func targetsTable(rows []row) string {
	sums := func(wanted func(situation) bool) (runs []run) {
		for _, r := range rows {
			if len(r.runs) > 0 && wanted(r.situation) {
				runs = append(runs, r.sum())
			}
		}
		return runs
	}
	of := func(list ...situation) []run {
		return sums(func(s situation) bool { return slices.Contains(list, s) })
	}
	table := [][]string{{"what", "goal", "redsync", "drop-in", "`Do`", "met"}}
	add := func(what, goal string, figure func(contender) float64, met func(ours, theirs float64) bool) {
		line, all := []string{what, goal}, "yes"
		for c := range contenders {
			line = append(line, number(figure(c)))
			if c != original && !met(figure(c), figure(original)) {
				all = "**no**"
			}
		}
		table = append(table, append(line, all))
	}
	failures := func(what string, runs []run) {
		if runs != nil {
			add(what, "no more", func(c contender) float64 { return float64(row{runs: runs}.sum().figures[c].failed) },
				func(ours, theirs float64) bool { return ours <= theirs })
		}
	}
	ratios := func(runs []run, c contender, figure func(figures) float64) (all []float64) {
		for _, r := range runs {
			all = append(all, figure(r.figures[c])/figure(r.figures[original]))
		}
		return all
	}
	turns := func(what string, goal float64, runs []run) {
		if runs != nil {
			add(what, fmt.Sprint("≥ ", goal), func(c contender) float64 {
				return slices.Min(ratios(runs, c, func(f figures) float64 { return float64(f.turns) }))
			}, func(ours, _ float64) bool { return ours >= goal })
		}
	}

	if steady := sums(func(s situation) bool { return steadyShares[s.Load] > 0 && s.Event == noEvent }); steady != nil {
		failures(fmt.Sprintf("steady arrivals without an event: failed calls (rows: %d)", len(steady)), steady)
		add("steady arrivals without an event: p99 wait / redsync's, in the worst row", fmt.Sprint("≤ ", maxP99), func(c contender) float64 {
			return slices.Max(ratios(steady, c, func(f figures) float64 { return float64(f.p99()) }))
		}, func(ours, _ float64) bool { return ours <= maxP99 })
	}
	turns("saturated lock where waiters poll: turns / redsync's, in the worst row", minTurns, of(pollingRows...))
	if one, many := of(handoffOnOne), of(handoffOnCluster); one != nil && many != nil {
		median := func(r []run, c contender) float64 { return float64(report.Quantile(r[0].figures[c].handoffs, 0.5)) }
		add("median handoff on a Cluster / on one server", fmt.Sprint("≤ ", maxHandoff),
			func(c contender) float64 { return median(many, c) / median(one, c) }, func(ours, _ float64) bool { return ours <= maxHandoff })
	}
	turns("saturated lock while a large slot moves: turns / redsync's", minTurnsMoving, of(movingRow))
	failures("six redsync processes and two of the contender, saturated: failed calls", of(sixRow))
	if stalled := of(longStallRow); stalled != nil {
		add("connections opened or closed in a stall of 5 s / redsync's", fmt.Sprint("≤ ", maxChanges), func(c contender) float64 {
			return slices.Max(ratios(stalled, c, func(f figures) float64 { return float64(f.opened + f.closed) }))
		}, func(ours, _ float64) bool { return ours <= maxChanges })
	}
	if len(table) == 1 {
		return ""
	}
	return report.Table(table)
}

// number formats a figure, which can be a ratio with the denominator 0.
func number(v float64) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return "undefined"
	}
	return report.Number(v)
}
