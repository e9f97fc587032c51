package main

import (
	"errors"
	"io"
	"slices"
	"testing"
	"time"
)

// runWith returns a run in which all contenders have the same figures, except for the change to those of Do.
func runWith(change func(*figures)) run {
	r := run{allowance: 8}
	for c := range r.figures {
		r.figures[c] = figures{
			secondHolders: 1, calls: 200, failed: 5, lost: 1, turns: 100, connections: 8, waits: []time.Duration{time.Second},
			opened: 20, getLatencies: slices.Repeat([]time.Duration{100 * time.Millisecond}, 40), getErrors: make([]string, 4),
		}
	}
	change(&r.figures[do])
	return r
}

func runWithFailures(n int) run { return runWith(func(f *figures) { f.failed = n }) }

func TestFaults(t *testing.T) {
	slow := func(f *figures) { f.waits = []time.Duration{2 * time.Second} }
	for _, c := range []struct {
		load   load
		event  event
		change func(*figures)
		want   string
	}{
		{manyNames, crash, func(f *figures) { f.secondHolders, f.failed, f.lost = 2, 6, 2 }, "Do: second holders 2 against 1, failed calls 6 against 5, lost locks 2 against 1"},
		{manyNames, noEvent, func(f *figures) { f.connections = 16 }, ""},
		{manyNames, noEvent, func(f *figures) { f.connections = 17 }, "Do: connections 17 against 8"},
		{manyNames, noEvent, func(f *figures) { f.crashes = 1 }, "Do: crashed processes 1 against 0"},
		{steady50, noEvent, func(*figures) {}, ""},
		{steady50, noEvent, slow, "Do: p99 wait 2 s against 1 s"},
		{saturated, noEvent, slow, ""},
		{saturated, noEvent, func(f *figures) { f.turns = 80 }, ""},
		{halfRedsync, noEvent, func(f *figures) { f.turns = 79 }, "Do: turns 79 against 100"},
		{saturated, movingSlot, func(f *figures) { f.turns = 50 }, ""},
		{manyNames, movingSlot, func(f *figures) { f.turns = 49 }, "Do: turns 49 against 100"},
	} {
		if got := describe(runWith(c.change).faults(situation{Load: c.load, Event: c.event})); got != c.want {
			t.Errorf("%s, %s: got %q, want %q", c.load, c.event, got, c.want)
		}
	}
}

func TestVerdictOnTheRestOfTheProgram(t *testing.T) {
	failing := func(n int) func(*figures) { return func(f *figures) { f.getErrors = make([]string, n) } }
	slow := func(ms time.Duration) func(*figures) {
		return func(f *figures) { f.getLatencies = []time.Duration{ms * time.Millisecond} }
	}
	for _, c := range []struct {
		deployment deployment
		change     func(*figures)
		want       verdict
		reason     string
	}{
		{oneServer, failing(4), notWorse, ""},
		{oneServer, failing(7), withinNoise, "Do: failed GETs 7 against 4"},
		{oneServer, failing(8), worse, "Do: failed GETs 8 against 4"},
		{oneServer, slow(127), notWorse, ""},
		{oneServer, slow(177), withinNoise, "Do: p99 GET 177 ms against 100 ms"},
		{oneServer, slow(178), worse, "Do: p99 GET 178 ms against 100 ms"},
		{distantTLS, slow(625), notWorse, ""},
		{distantTLS, slow(676), worse, "Do: p99 GET 676 ms against 100 ms"},
		{oneServer, func(f *figures) { f.opened = 48 }, notWorse, ""},
		{oneServer, func(f *figures) { f.opened = 50 }, withinNoise, "Do: connections opened 50 against 20"},
		{oneServer, func(f *figures) { f.opened = 51 }, worse, "Do: connections opened 51 against 20"},
		{oneServer, func(f *figures) { f.closed = 8 }, notWorse, ""},
		{oneServer, func(f *figures) { f.closed = 9 }, worse, "Do: connections closed 9 against 0"},
	} {
		r := row{situation: situation{Deployment: c.deployment}, runs: []run{runWith(c.change)}}
		if r.verdict() != c.want || r.reason() != c.reason {
			t.Errorf("%s: got %q, %q, want %q, %q", c.deployment, r.verdict(), r.reason(), c.want, c.reason)
		}
	}
}

func TestOneFaultAgainstNoneIsNotNoise(t *testing.T) {
	var r run
	r.figures[dropIn].secondHolders = 1
	if got := (row{runs: []run{r}}).verdict(); got != worse {
		t.Errorf("got %q, want %q", got, worse)
	}
}

// Only a row that looks worse or has failed runs again, and both runs count.
func TestRepetitions(t *testing.T) {
	const broken = -1
	for _, c := range []struct {
		failures []int // of Do in each run; redsync has 5
		want     verdict
	}{
		{[]int{5}, notWorse}, {[]int{8}, withinNoise}, {[]int{9, 1}, worseOnce}, {[]int{9, 5}, withinNoise}, {[]int{9, 9}, worse},
		{[]int{broken, 5}, notWorse}, {[]int{9, broken}, worse}, {[]int{broken, broken}, notMeasured},
	} {
		left := c.failures
		rows := measure(t.Context(), settings{situations: []situation{sixRow}, progress: io.Discard}, func(situation) (run, error) {
			n := left[0]
			if left = left[1:]; n == broken {
				return run{}, errors.New("no server")
			}
			return runWithFailures(n), nil
		})
		if got := rows[0].verdict(); got != c.want || len(left) > 0 {
			t.Errorf("%v: got %q with %d runs left, want %q", c.failures, got, len(left), c.want)
		}
	}
}
