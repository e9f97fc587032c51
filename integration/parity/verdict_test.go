package main

import (
	"errors"
	"io"
	"slices"
	"strings"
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
		{manyNames, noEvent, func(f *figures) { f.connections = 17 }, "Do: connections 17 against 8 + 8"},
		{manyNames, noEvent, func(f *figures) { f.crashes = 1 }, "Do: crashed processes 1"},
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
		{oneServer, func(f *figures) { f.opened = 50 }, withinNoise, "Do: connections opened 50 against 2 × 20 + 8"},
		{oneServer, func(f *figures) { f.opened = 51 }, worse, "Do: connections opened 51 against 2 × 20 + 8"},
		{oneServer, func(f *figures) { f.closed = 8 }, notWorse, ""},
		{oneServer, func(f *figures) { f.closed = 9 }, worse, "Do: connections closed 9 against 2 × 0 + 8"},
	} {
		r := row{situation: situation{Deployment: c.deployment}, runs: []run{runWith(c.change)}}
		if r.verdict() != c.want || r.reason() != c.reason {
			t.Errorf("%s: got %q, %q, want %q, %q", c.deployment, r.verdict(), r.reason(), c.want, c.reason)
		}
	}
}

func TestTableShowsTheRestOfTheProgram(t *testing.T) {
	r := runWith(func(f *figures) {
		f.getErrors, f.getLatencies, f.opened, f.closed = nil, []time.Duration{time.Second}, 21, 3
	})
	table := strings.Join(lines(rowsTable([]row{{situation: sixRow, runs: []run{r}}})), "\n")
	for _, want := range []string{
		"| failed GETs | p99 GET in ms | opened | closed |",
		"| 4 / 4 / 0 | 100 / 100 / 1000 | 20 / 20 / 21 | 0 / 0 / 3 |",
	} {
		if !strings.Contains(table, want) {
			t.Errorf("the table lacks %q:\n%s", want, table)
		}
	}
}

func TestTargetForConnectionsInAStall(t *testing.T) {
	for closed, want := range map[int]string{20: "| 1 | 1 | 2 | yes |", 40: "| 1 | 1 | 3 | **no** |"} {
		r := runWith(func(f *figures) { f.closed = closed })
		table := targetsTable([]row{{situation: longStallRow, runs: []run{r}}})
		want = "| connections opened or closed in a stall of 5 s / redsync's | ≤ 2 " + want
		if !slices.Contains(lines(table), want) {
			t.Errorf("the table lacks %q:\n%s", want, table)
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

// lines returns the lines of a text without the padding of tables.
func lines(text string) (all []string) {
	for line := range strings.Lines(text) {
		all = append(all, strings.Join(strings.Fields(line), " "))
	}
	return all
}

func TestSummary(t *testing.T) {
	handoff := func(ours time.Duration) []run {
		r := runWithFailures(5)
		for c, d := range []time.Duration{100, 10, ours} {
			r.figures[c].handoffs = []time.Duration{d}
		}
		return []run{r}
	}
	rows := []row{
		{situation: movingRow, runs: []run{runWith(func(f *figures) { f.turns = 11 })}},
		{situation: sixRow, runs: []run{runWithFailures(7), runWithFailures(2)}},
		{situation: handoffOnOne, runs: handoff(10)},
		{situation: handoffOnCluster, runs: handoff(20)},
		{situation: pollingRows[1], runs: []run{runWithFailures(6)}},
		{situation: pollingRows[0], err: errors.New("no\nserver")},
	}
	text := results(rows, "")
	for _, want := range []string{
		"Situations: 6. Worse than redsync: 1. Worse within the noise: 1. Worse in one of two runs, but not in their sum: 1.",
		"| redsync | 1000 | 5 | 25 | 5 | 200 | 20 |",
		"| `Do` | 1000 | 5 | 28 | 5 | 200 | 20 |",
		"| median handoff on a Cluster / on one server | ≤ 1.5 | 1 | 1 | 2 | **no** |",
		"| saturated lock while a large slot moves: turns / redsync's | ≥ 0.5 | 1 | 1 | 0.110 | **no** |",
		"| six redsync processes and two of the contender, saturated: failed calls | no more | 10 | 10 | 9 | yes |",
		"| cluster, go-redis-v9, saturated, moving-slot | worse | 1 | Do: turns 11 against 100 |",
		"| one-server, kept-pool, saturated, none | worse within noise | 1 | Do: failed calls 6 against 5 |",
		"| acl, go-redis-v9, saturated, none | not measured | 0 | error: no server |",
	} {
		if !slices.Contains(lines(text), want) {
			t.Errorf("the summary lacks %q:\n%s", want, text)
		}
	}
	if !strings.Contains(text, "5 / 5 / 7") || !strings.Contains(text, "5 / 5 / 2") {
		t.Errorf("the page lacks a run of the repeated row:\n%s", text)
	}
}

func TestWorseRowIsListedOnce(t *testing.T) {
	for heading, change := range map[string]func(*figures){
		"### Second holders":   func(f *figures) { f.failed, f.lost, f.connections = 50, 50, 50 },
		"### Failed calls":     func(f *figures) { f.failed, f.connections = 50, 50 },
		"### Only connections": func(f *figures) { f.connections = 50 },
	} {
		text := worseRows([]row{{situation: sixRow, runs: []run{runWith(change)}}})
		if !strings.Contains(text, heading) || strings.Count(text, string(sixRedsync)) != 1 {
			t.Errorf("got\n%s\nwant one row under %q", text, heading)
		}
	}
}
