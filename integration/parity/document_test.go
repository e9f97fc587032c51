package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func wantFindings(t *testing.T, rows []row, texts ...string) {
	t.Helper()
	got := page(rows, "").Terminal()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}

func rowWith(s situation, change func(*figures)) row {
	return row{situation: s, runs: []run{runWith(change)}}
}

func TestGoalsUseTheWorstRow(t *testing.T) {
	finishing := func(d deployment, l load, inTime ...int) row {
		r := run{capacity: 200}
		for c, n := range inTime {
			r.figures[c].inTime = n
		}
		return row{situation: situation{d, goRedis9, l, noEvent}, runs: []run{r}}
	}
	handoff := func(s situation, ofDo time.Duration) row {
		r := rowWith(s, func(f *figures) { f.handoffs = []time.Duration{ofDo} })
		r.runs[0].figures[dropIn].handoffs = []time.Duration{10}
		return r
	}
	rows := []row{
		finishing(oneServer, deadlines150, 100, 120, 130),
		finishing(threeServers, deadlines150, 100, 150, 105),
		finishing(oneServer, deadlines200, 100, 110, 120),
		finishing(oneServer, deadlines1000, 100, 100, 100),
		{situation: situation{noChannels, goRedis9, deadlines1000, noEvent}, err: errors.New("no server")},
		finishing(oneServer, permits200, 0, 0, 170),
		handoff(handoffOnOne, 10),
		handoff(handoffOnCluster, 20),
		rowWith(movingRow, func(f *figures) { f.turns = 11 }),
		rowWith(longStallRow, func(f *figures) { f.closed = 40 }),
		{situation: sixRow, runs: []run{runWithFailures(7), runWithFailures(2)}},
	}
	wantFindings(t, rows,
		"in time / redsync's | ≥ 1.1 | 1.05 to 1.50 | **no** |",
		"twice the capacity | ≥ 1.1 | 1.10 to 1.20 | yes |",
		"10 times | ≥ 1 | undefined | **no** |",
		"/ capacity | ≥ 0.8 | 0.850 | yes |",
		"on one server | ≤ 1.5 | 1 to 2 | **no** |",
		"moves: turns / redsync's | ≥ 0.5 | 0.110 to 1 | **no** |",
		"closed / redsync's | ≤ 2 | 1 to 3 | **no** |",
		"on redsync: failed calls minus redsync's | ≤ 0 | -1 to 0 | yes |",
	)
}

func TestCountsAddUp(t *testing.T) {
	rows := []row{{situation: sixRow, err: errors.New("no server")}, rowWith(situation{Load: permits200}, func(*figures) {})}
	for _, s := range allRows() {
		rows = append(rows,
			rowWith(s, func(*figures) {}),
			rowWith(s, func(f *figures) { f.opened = 50 }), // within the noise
			rowWith(s, func(f *figures) { f.lost, f.connections = 2, 50 }),
			rowWith(s, func(f *figures) { f.failed, f.lost, f.connections = 50, 50, 50 }),
		)
	}
	n := len(allRows())
	wantFindings(t, rows,
		fmt.Sprintf("Of %d situations, redlatch is no worse than redsync in %d, worse within the noise in %d, and worse in %d.", 4*n+2, n, n, 2*n),
		"The remaining 1 use permits, which redsync lacks.\n**Not measured: 1.**",
		fmt.Sprintf("In %d of the %d worse", n, 2*n),
	)
}

func TestEachWorseFigureIsListed(t *testing.T) {
	crashed := rowWith(situation{oneServer, goRedis9, manyNames, crash}, func(f *figures) { f.secondHolders, f.connections = 2, 500 })
	crashed.runs[0].figures[dropIn].connections = 400
	calm := rowWith(situation{oneServer, goRedis9, manyNames, noEvent}, func(f *figures) { f.connections = 300 })
	wantFindings(t, []row{crashed, calm},
		"| second holders under faults | 0 | 1 | 2 against 1 (Do, one-server/go-redis-v9/many-names/crash) |",
		"| connections under faults | 1 | 0 | 500 against",
		"| connections | 1 | 0 | 300 against",
	)
}

func TestHeadlineShowsTheWorstConnections(t *testing.T) {
	rows := []row{{situation: sixRow, err: errors.New("no server")}}
	for _, factor := range []int{1, 9, 2} {
		rows = append(rows, rowWith(sixRow, func(f *figures) { f.connections *= factor }))
	}
	if got, want := headlines(rows)[1].Redlatch, "2.00 × / 9.00 ×"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFailedCallsUnderFaults(t *testing.T) {
	rows := []row{
		{situation: situation{Load: steady50, Event: crash}, runs: []run{runWithFailures(2), runWithFailures(90)}},
		{situation: situation{Load: steady50, Event: noEvent}, runs: []run{runWithFailures(10)}},
		{situation: situation{Load: saturated, Event: crash}, runs: []run{runWithFailures(20)}},
		{situation: situation{Load: deadlines200, Event: crash}, runs: []run{runWithFailures(40)}},
	}
	wantFindings(t, rows, "under faults | 5 | 5 | 2 |", "without faults | 5 | 5 | 10 |", "saturated locks | 5 | 5 | 20 |")
	if got := headlines(rows)[0]; got.Redlatch != "1 %" || got.Redsync != "2.50 %" {
		t.Errorf("got %v, want 1 %% and 2.50 %%", got)
	}
}

func TestDataHasEveryRun(t *testing.T) {
	lines := data([]row{
		{situation: sixRow, runs: []run{runWithFailures(7), runWithFailures(2)}},
		{situation: movingRow, err: errors.New("no\nserver")},
	})
	for title, want := range map[string][]string{
		"run":          {"1", "1", "1", "2", "2", "2", ""},
		"failed_calls": {"5", "5", "7", "5", "5", "2", ""},
		"p99_get_ms":   append(slices.Repeat([]string{"100.00"}, 6), ""),
		"differences":  append(slices.Repeat([]string{"Do: failed calls 7 against 5"}, 6), "error: no server"),
	} {
		var got []string
		for _, line := range lines[1:] {
			got = append(got, line[slices.Index(lines[0], title)])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", title, got, want)
		}
	}
}
