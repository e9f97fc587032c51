package main

import (
	"math"
	"slices"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// goals judges the drop-in and Do.
func goals(rows []row) []report.Goal {
	in := func(wanted func(situation) bool, of score) []float64 { return scores(filter(rows, wanted), of) }
	return []report.Goal{
		report.AtLeast(1.1, "1.5 times the capacity: requests in time / redsync's", in(under(deadlines150), inTimeRatio)),
		report.AtLeast(1.1, "the same at twice the capacity", in(under(deadlines200), inTimeRatio)),
		report.AtLeast(1, "the same at 10 times", in(under(deadlines1000), inTimeRatio)),
		report.AtLeast(0.8, "overloaded permits: requests in time / capacity", in(under(permits200), inTimeShare)),

		// Below the capacity, the limits are the figures of release 0.3.0, with a margin for noise.
		report.AtMost(0, "below capacity: late or failed requests", in(belowCapacity, lateRequests)),
		report.AtMost(0.6, "below capacity: p99 wait / redsync's", in(belowCapacity, p99Ratio)),
		report.AtMost(0.18, "below capacity: median handoff / redsync's", in(belowCapacity, gapRatio)),
		report.AtMost(9, "below capacity: overtaken calls in %", in(notifiedBelowCapacity, overtakenPercent)),
		report.AtMost(30, "the same without notifications", in(pollingBelowCapacity, overtakenPercent)),
		report.AtMost(0, "with deadlines: second holders, lost locks, crashed processes", in(under(deadlineLoads...), harm)),

		report.AtMost(0, "steady load, no event: failed calls minus redsync's", in(undisturbed, extraFailures)),
		report.AtMost(maxP99, "steady load, no event: p99 wait / redsync's", in(undisturbed, p99Ratio)),
		report.AtLeast(minTurns, "saturated, without notifications: turns / redsync's", in(among(pollingRows...), turnsRatio)),
		report.AtLeast(minTurnsMoving, "saturated, while a slot moves: turns / redsync's", in(among(movingRow), turnsRatio)),
		report.AtMost(maxHandoff, "median handoff on a Cluster / on one server", clusterHandoffs(rows)),
		report.AtMost(0, "six of eight processes on redsync: failed calls minus redsync's", in(among(sixRow), extraFailures)),
		report.AtMost(maxChanges, "long stall: connections opened or closed / redsync's", in(among(longStallRow), changesRatio)),
	}
}

// A score returns one figure of a contender.
type score func(run, contender) float64

// scores returns the figures of the drop-in and of Do in each row. The figure of a missing row is NaN.
func scores(rows []row, of score) (all []float64) {
	for _, r := range rows {
		for _, c := range r.Load.contenders() {
			switch {
			case c == original:
			case r.missing():
				all = append(all, math.NaN())
			default:
				all = append(all, of(r.sum(), c))
			}
		}
	}
	return all
}

func clusterHandoffs(rows []row) (ratios []float64) {
	median := func(r run, c contender) float64 { return float64(report.Quantile(r.figures[c].handoffs, 0.5)) }
	onOne := scores(filter(rows, among(handoffOnOne)), median)
	onCluster := scores(filter(rows, among(handoffOnCluster)), median)
	for i := range min(len(onOne), len(onCluster)) {
		ratios = append(ratios, onCluster[i]/onOne[i])
	}
	return ratios
}

func under(loads ...load) func(situation) bool {
	return func(s situation) bool { return slices.Contains(loads, s.Load) }
}

func among(situations ...situation) func(situation) bool {
	return func(s situation) bool { return slices.Contains(situations, s) }
}

func undisturbed(s situation) bool { return steadyShares[s.Load] > 0 && s.Event == noEvent }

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

func extraFailures(r run, c contender) float64 {
	return float64(r.figures[c].failed - r.figures[original].failed)
}

func turnsRatio(r run, c contender) float64 {
	return float64(r.figures[c].turns) / float64(r.figures[original].turns)
}

func changesRatio(r run, c contender) float64 {
	ours, theirs := r.figures[c], r.figures[original]
	return float64(ours.opened+ours.closed) / float64(theirs.opened+theirs.closed)
}
