package main

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

func TestEventMeetsEachLockInAnotherPhase(t *testing.T) {
	const interval = peer.Expiry / 3
	plans := longPlans(longDuration)
	var quarters [4]int
	for i, holder := range plans[holderProcess].Arrivals {
		standby := plans[standbyProcess].Arrivals[i]
		if standby.Lock != holder.Lock || standby.At <= holder.At || standby.At >= longEventAt {
			t.Errorf("got the standby %+v for the holder %+v, want one that waits before the event", standby, holder)
		}
		if end := holder.At + holder.Hold; end != longDuration {
			t.Errorf("got work until %v, want %v", end, longDuration)
		}
		phase := (longEventAt - holder.At) % interval
		quarters[4*phase/interval]++
	}
	if got := slices.Min(quarters[:]); got < longLocks/4-1 {
		t.Errorf("got %v locks in the quarters of the interval, want an even spread", quarters)
	}
}

func TestShortCallsHaveFreeNamesAndDeadlines(t *testing.T) {
	locks := make(map[int]bool)
	for _, a := range longPlans(longDuration)[shortProcess].Arrivals {
		if a.Lock < longLocks || locks[a.Lock] || a.Timeout != time.Second {
			t.Fatalf("got %+v, want a free name and a timeout of 1 s", a)
		}
		locks[a.Lock] = true
	}
	if len(locks) != 1000 {
		t.Errorf("got %d calls, want 1000", len(locks))
	}
}

func TestRunThatProvesNothingIsRefused(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		holder workload.Call
		event  span
		valid  bool
	}{
		"held across the event": {held(0, 1, s, 20*s), span{6 * s, 7 * s}, true},
		"stopped by the event":  {held(0, 1, s, 6*s+1), span{6 * s, 7 * s}, true},
		"acquired too late":     {held(0, 1, 7*s, 20*s), span{6 * s, 7 * s}, false},
		"stopped before":        {held(0, 1, s, 5*s), span{6 * s, 7 * s}, false},
		"never acquired":        {workload.Call{Called: 1, Answered: s}, span{6 * s, 7 * s}, false},
		"the pause is not over": {held(0, 1, s, 20*s), span{6 * s, 12 * s}, false},
	} {
		o := observation{To: 20 * s}
		for i := range o.Logs {
			o.Logs[i] = make([]Log, longProcesses)
		}
		o.Logs[do][holderProcess].Calls = []workload.Call{c.holder}
		if err := o.validateLongHolds(c.event); (err == nil) != c.valid {
			t.Errorf("%s: got %v, want valid = %t", name, err, c.valid)
		}
	}
}

// pausedRow returns a restart in which redsync has a second holder, and Do fails a short call instead.
func pausedRow() row {
	const s = time.Second
	holder := held(0, 1, s, 8*s)
	served := workload.Call{Lock: longLocks, Called: 7 * s, Answered: 7 * s, Held: true, Ended: 7*s + 1, Deadline: 8 * s, InTime: true}
	paused := workload.Call{Lock: longLocks, Called: 7 * s, Answered: 8 * s, Deadline: 8 * s, Error: "paused"}
	o := observation{To: longDuration}
	o.Logs[original] = []Log{{Calls: []workload.Call{holder, held(0, 2*s, 7*s, 9*s), served}}}
	o.Logs[dropIn] = []Log{{Crashed: true}}
	o.Logs[do] = []Log{{Calls: []workload.Call{holder, held(0, 2*s, 15*s, 16*s), paused}}}
	return row{situation: emptyRow, runs: []run{o.evaluate(emptyRow)}}
}

func TestPageShowsGainAndPriceOfThePause(t *testing.T) {
	wantFindings(t, []row{pausedRow()},
		"| restart without data | redsync | 1 of 40 | 1 | 0 of 1,000 | 0 s |",
		"| restart without data | drop-in | crashed |",
		"| restart without data | Do | 0 of 40 | 0 | 1 of 1,000 | 7 s |",
		"| planned failover | Do | not measured |",
		"and worse in 1.",
		"| failed calls under faults | 1 | 0 | 1 against 0 (Do, one-server/go-redis-v9/long-holds/crash) |",
		"| calls under faults | 0 | 0 | 0 |", // the sums omit this load
	)
}

func TestHeadlinesShowGainAndPriceOfThePause(t *testing.T) {
	rows := []row{pausedRow()}
	for _, want := range []report.Headline{
		{What: "second holders, restart without data", Redlatch: "0 of 40", Redsync: "1 of 40"},
		{What: "short calls that fail, restart without data", Redlatch: "1 of 1,000", Redsync: "0 of 1,000"},
		{What: "second holders, planned failover", Redlatch: "not measured", Redsync: "not measured"},
	} {
		if got := readmeRows(rows); !slices.Contains(got, want) {
			t.Errorf("got %v, want the row %v", got, want)
		}
	}
}

func TestLongHoldsRunOnce(t *testing.T) {
	s := settings{situations: []situation{emptyRow}, progress: io.Discard}
	rows := measure(t.Context(), s, func(situation) (run, error) { return runWithFailures(400), nil })
	if got := rows[0]; len(got.runs) != 1 || got.verdict() != worse {
		t.Errorf("got %d runs and the verdict %q, want 1 and %q", len(got.runs), got.verdict(), worse)
	}
}
