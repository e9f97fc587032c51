package main

import (
	"fmt"
	"strings"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// The goals for waiting, as ratios.
const (
	maxP99         = 1.0
	minTurns       = 0.8
	minTurnsMoving = 0.5
	maxHandoff     = 1.5
)

// A run contains the results of playing a situation once, or the sum of several such results.
type run struct {
	figures   [contenders]figures
	allowance int // how many more connections than redsync a contender may have: one for each client and server
}

// A row contains the runs of a situation.
type row struct {
	situation
	runs []run
	err  error // the reason why a run is missing
}

// sum returns the results of all runs together.
func (r row) sum() (sum run) {
	for _, one := range r.runs {
		sum.allowance += one.allowance
		for c, f := range one.figures {
			sum.figures[c] = sum.figures[c].plus(f)
		}
	}
	return sum
}

// faults describes each figure in which the drop-in or Do is worse than redsync.
func (r run) faults(s situation) (faults []string) {
	theirs := r.figures[original]
	for _, c := range []contender{dropIn, do} {
		ours := r.figures[c]
		var found []string
		more := func(what string, ours, theirs, allowed int) {
			if ours > theirs+allowed {
				found = append(found, fmt.Sprintf("%s %d against %d", what, ours, theirs))
			}
		}
		more("second holders", ours.secondHolders, theirs.secondHolders, 0)
		more("failed calls", ours.failed, theirs.failed, 0)
		more("lost locks", ours.lost, theirs.lost, 0)
		more("connections", ours.connections, theirs.connections, r.allowance)
		if steadyShares[s.Load] > 0 && float64(ours.p99()) > maxP99*float64(theirs.p99()) {
			found = append(found, fmt.Sprintf("p99 wait %s against %s", report.Duration(ours.p99()), report.Duration(theirs.p99())))
		}
		if float64(ours.turns) < s.minTurns()*float64(theirs.turns) {
			found = append(found, fmt.Sprintf("turns %d against %d", ours.turns, theirs.turns))
		}
		if found != nil {
			faults = append(faults, c.String()+": "+strings.Join(found, ", "))
		}
	}
	return faults
}

// minTurns returns the share of redsync's turns that a contender must reach.
func (s situation) minTurns() float64 {
	switch {
	case s.Event == movingSlot:
		return minTurnsMoving
	case s.Load == saturated || s.Load.onRedsync() > 0:
		return minTurns
	}
	return 0
}

// A verdict is the result of a row.
type verdict string

const (
	notWorse    verdict = "ok"
	worseOnce   verdict = "ok in sum" // one run was worse, but the sum of the runs is not
	worse       verdict = "worse"
	notMeasured verdict = "not measured"
)

func (r row) verdict() verdict {
	if len(r.runs) == 0 {
		return notMeasured
	}
	if r.sum().faults(r.situation) != nil {
		return worse
	}
	for _, one := range r.runs {
		if one.faults(r.situation) != nil {
			return worseOnce
		}
	}
	return notWorse
}

// reason explains the verdict. It is empty if no run is worse or missing.
func (r row) reason() string {
	faults := r.sum().faults(r.situation)
	for i := 0; faults == nil && i < len(r.runs); i++ {
		faults = r.runs[i].faults(r.situation)
	}
	if r.err != nil {
		faults = append(faults, "error: "+strings.Join(strings.Fields(r.err.Error()), " "))
	}
	return strings.Join(faults, "; ")
}
