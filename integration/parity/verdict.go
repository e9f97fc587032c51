package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// The goals for waiting, as ratios.
const (
	maxP99         = 1.0
	minTurns       = 0.8
	minTurnsMoving = 0.5
	maxHandoff     = 1.5
)

// maxChanges is the goal for the connections that a client opens or closes, as a ratio.
const maxChanges = 2

// The shares of redsync's figures that chance can explain.
const (
	noise       = 0.1  // of the p99 wait and the connections
	getNoise    = 0.5  // of the p99 of the GETs, which depends on the slowest few of them
	inTimeNoise = 0.02 // of the requests that finish in time
)

// A run contains the results of playing a situation once, or the sum of several such results.
type run struct {
	raw       observation // empty in a sum
	figures   [contenders]figures
	allowance int     // how many more connections than redsync a contender may have: one for each client and server
	capacity  float64 // how many requests with deadlines can finish in the counted time
	busy      string  // how busy the processors were during the load
}

// A row contains the runs of a situation.
type row struct {
	situation
	runs []run
	err  error // the reason why a run is missing
}

func (r row) missing() bool { return len(r.runs) == 0 }

// filter returns the rows of the wanted situations.
func filter(rows []row, wanted func(situation) bool) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !wanted(r.situation) })
}

// sum returns the results of all runs together.
func (r row) sum() (sum run) {
	for _, one := range r.runs {
		sum.allowance += one.allowance
		sum.capacity += one.capacity
		for c, f := range one.figures {
			sum.figures[c] = sum.figures[c].plus(f)
		}
	}
	return sum
}

// A concern is a group of figures. A lower value matters more.
type concern int

const (
	outcomes concern = iota + 1 // crashes, second holders, lost locks, requests in time, and GETs
	waiting                     // failed calls, waits and turns
	connecting
)

// A fault is a figure in which the drop-in or Do is worse than redsync.
type fault struct {
	contender contender
	concern   concern
	text      string
	noise     bool // chance can explain the difference
}

// faults returns the faults of a run.
func (r run) faults(s situation) (faults []fault) {
	if !slices.Contains(s.Load.contenders(), original) {
		return nil
	}
	theirs := r.figures[original]
	for _, c := range []contender{dropIn, do} {
		ours := r.figures[c]
		add := func(about concern, noise bool, format string, args ...any) {
			if about == outcomes || !s.Load.hasDeadlines() { // under overload, many calls must fail
				faults = append(faults, fault{c, about, fmt.Sprintf(format, args...), noise})
			}
		}
		count := func(about concern, what string, ours, theirs int) {
			if more := ours - theirs; more > 0 {
				add(about, theirs > 0 && more*more <= ours+theirs, "%s %d against %d", what, ours, theirs)
			}
		}
		changes := func(what string, ours, theirs int) {
			if more := ours - maxChanges*theirs - r.allowance; more > 0 {
				add(connecting, float64(more) <= noise*float64(theirs), "connections %s %d against %d × %d + %d", what, ours, maxChanges, theirs, r.allowance)
			}
		}
		if ours.crashes > 0 {
			add(outcomes, false, "crashed processes %d", ours.crashes)
		}
		count(outcomes, "second holders", ours.secondHolders, theirs.secondHolders)
		count(waiting, "failed calls", ours.failed, theirs.failed)
		count(outcomes, "lost locks", ours.lost, theirs.lost)
		if fewer := theirs.inTime - ours.inTime; fewer > 0 {
			add(outcomes, float64(fewer) <= inTimeNoise*float64(theirs.inTime), "finished in time %d against %d", ours.inTime, theirs.inTime)
		}
		if more := ours.connections - theirs.connections - r.allowance; more > 0 {
			add(connecting, float64(more) <= noise*float64(theirs.connections), "connections %d against %d + %d", ours.connections, theirs.connections, r.allowance)
		}
		if ratio := float64(ours.p99()) / float64(theirs.p99()); steadyShares[s.Load] > 0 && ratio > maxP99 {
			add(waiting, ratio <= maxP99+noise, "p99 wait %s against %s", report.Duration(ours.p99()), report.Duration(theirs.p99()))
		}
		if float64(ours.turns) < s.minTurns()*float64(theirs.turns) {
			add(waiting, false, "turns %d against %d", ours.turns, theirs.turns)
		}
		count(outcomes, "failed GETs", len(ours.getErrors), len(theirs.getErrors))
		if more := ours.getP99() - theirs.getP99() - s.Deployment.getAllowance(); more > 0 {
			add(outcomes, float64(more) <= getNoise*float64(theirs.getP99()), "p99 GET %s against %s", report.Duration(ours.getP99()), report.Duration(theirs.getP99()))
		}
		changes("opened", ours.opened, theirs.opened)
		changes("closed", ours.closed, theirs.closed)
	}
	return faults
}

// describe lists the faults of each contender.
func describe(faults []fault) string {
	var b strings.Builder
	for i, f := range faults {
		switch {
		case i == 0:
			fmt.Fprint(&b, f.contender, ": ")
		case f.contender != faults[i-1].contender:
			fmt.Fprint(&b, "; ", f.contender, ": ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(f.text)
	}
	return b.String()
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

// getAllowance returns the time by which the p99 of the GETs may exceed redsync's. With any contender, a GET can wait for
// a processor, and for the round trips that set up a connection.
func (d deployment) getAllowance() time.Duration { return 25*time.Millisecond + 5*d.roundTrip() }

// A verdict is the result of a row.
type verdict string

const (
	notWorse    verdict = "ok"
	worseOnce   verdict = "ok in sum" // one run was worse, but the sum of the runs is not
	withinNoise verdict = "worse within noise"
	worse       verdict = "worse"
	notMeasured verdict = "not measured"
)

func (r row) verdict() verdict {
	if r.missing() {
		return notMeasured
	}
	if faults := r.sum().faults(r.situation); slices.ContainsFunc(faults, func(f fault) bool { return !f.noise }) {
		return worse
	} else if faults != nil {
		return withinNoise
	}
	for _, one := range r.runs {
		if one.faults(r.situation) != nil {
			return worseOnce
		}
	}
	return notWorse
}

// concern returns the most important group of figures in which the row is worse than redsync, or 0 if there is none.
func (r row) concern() (first concern) {
	for _, f := range r.sum().faults(r.situation) {
		if first == 0 || f.concern < first {
			first = f.concern
		}
	}
	return first
}

// reason explains the verdict. It is empty if no run is worse or missing.
func (r row) reason() string {
	faults := r.sum().faults(r.situation)
	for i := 0; faults == nil && i < len(r.runs); i++ {
		faults = r.runs[i].faults(r.situation)
	}
	if r.err == nil {
		return describe(faults)
	}
	return strings.TrimPrefix(describe(faults)+"; error: "+strings.Join(strings.Fields(r.err.Error()), " "), "; ")
}
