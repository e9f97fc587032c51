package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func wantFindings(t *testing.T, rows []row, texts ...string) {
	t.Helper()
	got := page(rows, "").Findings()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}

func rowWith(s situation, change func(*figures)) row {
	return row{situation: s, runs: []run{runWith(change)}}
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
	rows[2].runs = append(rows[2].runs, runWith(func(*figures) {})) // a repetition must not improve the worst case
	if got, want := readmeRows(rows)[2].Redlatch, "2.00 × / 9.00 ×"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFailedCallsUnderFaults(t *testing.T) {
	rows := []row{
		{situation: situation{Deployment: oneServer, Load: steady50, Event: crash}, runs: []run{runWithFailures(2), runWithFailures(90)}},
		{situation: situation{Deployment: oneServer, Load: steady50, Event: noEvent}, runs: []run{runWithFailures(10)}},
		{situation: situation{Deployment: oneServer, Load: saturated, Event: crash}, runs: []run{runWithFailures(20)}},
		{situation: situation{Deployment: oneServer, Load: deadlines200, Event: crash}, runs: []run{runWithFailures(40)}},
	}
	wantFindings(t, rows, "under faults | 5 | 5 | 2 |", "without faults | 5 | 5 | 10 |", "saturated locks | 5 | 5 | 20 |")
	if got := readmeRows(rows)[0]; got.Redlatch != "1 %" || got.Redsync != "2.50 %" {
		t.Errorf("got %v, want 1 %% and 2.50 %%", got)
	}
	rows[0].runs[0].figures[dropIn].failed = 4
	if got := guideRows(rows)[0]; got.Redlatch != "2 %" || got.Redsync != "2.50 %" {
		t.Errorf("got %v for the drop-in, want 2 %% and 2.50 %%", got)
	}
}

func TestFailedCallsByDeployment(t *testing.T) {
	var rows []row
	for d, failures := range map[deployment]int{oneServer: 0, noChannels: 2, distantTLS: 4, sentinel: 20, cluster: 40, threeServers: 100} {
		rows = append(rows, row{situation: situation{Deployment: d, Load: steady50, Event: crash}, runs: []run{runWithFailures(failures)}})
	}
	wantFindings(t, rows, "| sentinel | 200 | 5 | 5 | 20 |", "| three-servers | 200 | 5 | 5 | 100 |")
	if got := readmeRows(rows); got[0].Redlatch != "1 %" || got[1].Redlatch != "15 %" {
		t.Errorf("got %v, want 1 %% on one server, and 15 %% with Sentinel or a Cluster", got[:2])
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
