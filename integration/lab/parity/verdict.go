package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// The limits for waiting, as ratios to redsync's figures.
const (
	maxP99         = 1.0
	minTurns       = 0.8
	minTurnsMoving = 0.5
)

// maxChanges limits the connections that a client opens or closes, as a ratio to redsync's.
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
	capacity  float64 // how many requests with deadlines can finish in the counted time, without bookings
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

// A concern is a figure in which a contender can be worse than redsync. A lower value matters more.
type concern int

const (
	crashedProcesses concern = iota
	doubleHolds
	lostLocks
	finishedInTime
	failedGets
	slowGets

	// The remaining figures do not count in loads with deadlines. Under overload, many calls must fail.
	failedCalls
	longWaits
	fewTurns
	peakConnections
	openedConnections
	closedConnections
)

func (c concern) String() string {
	return [...]string{
		"crashed processes", "second holders", "lost locks", "finished in time", "failed GETs", "p99 GET",
		"failed calls", "p99 wait", "turns", "connections", "connections opened", "connections closed",
	}[c]
}

// A fault is a figure in which the drop-in or Do is worse than redsync.
type fault struct {
	contender    contender
	concern      concern
	ours, theirs int64 // a count, or nanoseconds
	noise        bool  // chance can explain the difference
}

func (f fault) String() string { return f.concern.String() + " " + f.amounts() }

func (f fault) amounts() string {
	if f.concern == slowGets || f.concern == longWaits {
		return fmt.Sprintf("%s against %s", report.Duration(time.Duration(f.ours)), report.Duration(time.Duration(f.theirs)))
	}
	return fmt.Sprintf("%d against %d", f.ours, f.theirs)
}

// factor divides the greater figure by the smaller one. A figure of 0 counts as 1.
func (f fault) factor() float64 {
	return float64(max(f.ours, f.theirs)) / float64(max(1, min(f.ours, f.theirs)))
}

// faults returns the faults of a run.
func (r run) faults(s situation) []fault {
	if !slices.Contains(s.Load.contenders(), original) {
		return nil
	}
	return slices.Concat(r.faultsOf(dropIn, s), r.faultsOf(do, s))
}

func (r run) faultsOf(c contender, s situation) (faults []fault) {
	add := func(about concern, ours, theirs int64, noise bool) {
		if about < failedCalls || !s.Load.hasDeadlines() {
			faults = append(faults, fault{c, about, ours, theirs, noise})
		}
	}
	count := func(about concern, ours, theirs int) {
		if more := ours - theirs; more > 0 {
			add(about, int64(ours), int64(theirs), theirs > 0 && more*more <= ours+theirs)
		}
	}
	connections := func(about concern, ours, theirs, times int) {
		if more := ours - times*theirs - r.allowance; more > 0 {
			add(about, int64(ours), int64(theirs), float64(more) <= noise*float64(theirs))
		}
	}
	ours, theirs := r.figures[c], r.figures[original]
	if ours.crashes > 0 {
		add(crashedProcesses, int64(ours.crashes), int64(theirs.crashes), false)
	}
	count(doubleHolds, ours.secondHolders, theirs.secondHolders)
	count(failedCalls, ours.failed, theirs.failed)
	count(lostLocks, ours.lost, theirs.lost)
	if fewer := theirs.inTime - ours.inTime; fewer > 0 {
		add(finishedInTime, int64(ours.inTime), int64(theirs.inTime), float64(fewer) <= inTimeNoise*float64(theirs.inTime))
	}
	if ratio := float64(ours.p99()) / float64(theirs.p99()); steadyShares[s.Load] > 0 && ratio > maxP99 {
		add(longWaits, int64(ours.p99()), int64(theirs.p99()), ratio <= maxP99+noise)
	}
	if float64(ours.turns) < s.minTurns()*float64(theirs.turns) {
		add(fewTurns, int64(ours.turns), int64(theirs.turns), false)
	}
	count(failedGets, len(ours.getErrors), len(theirs.getErrors))
	if more := ours.getP99() - theirs.getP99() - s.Deployment.getAllowance(); more > 0 {
		add(slowGets, int64(ours.getP99()), int64(theirs.getP99()), float64(more) <= getNoise*float64(theirs.getP99()))
	}
	connections(peakConnections, ours.connections, theirs.connections, 1)
	connections(openedConnections, ours.opened, theirs.opened, maxChanges)
	connections(closedConnections, ours.closed, theirs.closed, maxChanges)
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
		b.WriteString(f.String())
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
