package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// losses returns a loss for each figure of each row that is worse than redsync's by any amount, beginning with the most
// serious concern. The losses are grouped by figure, because a run does not show why a figure is worse.
func losses(rows []row) []report.Loss {
	var byConcern [closedConnections + 1][]report.Loss
	for _, r := range rows {
		for _, f := range r.worstFaults() {
			byConcern[f.concern] = append(byConcern[f.concern], f.loss(r.situation))
		}
	}
	return slices.Concat(byConcern[:]...)
}

// worstFaults returns the faults of a row. If both contenders have the same concern, only the greater fault remains.
func (r row) worstFaults() []fault {
	faults := r.sum().faults(r.situation)
	slices.SortStableFunc(faults, func(a, b fault) int {
		return cmp.Or(cmp.Compare(a.concern, b.concern), cmp.Compare(b.factor(), a.factor()))
	})
	return slices.CompactFunc(faults, func(a, b fault) bool { return a.concern == b.concern })
}

func (f fault) loss(s situation) report.Loss {
	group := f.concern.String()
	if slices.Contains(faultEvents, s.Event) {
		group += " under faults"
	}
	text := fmt.Sprintf("%s (%s, %s)", f.amounts(), f.contender, s)
	return report.Loss{Group: group, Text: text, Factor: f.factor(), Noise: f.noise}
}
