package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// columns contains the figures of a contender in a run. A title without a unit stands for a count.
var columns = []struct {
	title string
	cell  func(figures) string
}{
	{"calls", func(f figures) string { return fmt.Sprint(f.calls) }},
	{"crashed_processes", func(f figures) string { return fmt.Sprint(f.crashes) }},
	{"second_holders", func(f figures) string { return fmt.Sprint(f.secondHolders) }},
	{"failed_calls", func(f figures) string { return fmt.Sprint(f.failed) }},
	{"failed_at_wait_limit", func(f figures) string { return fmt.Sprint(f.unserved) }},
	{"lost_locks", func(f figures) string { return fmt.Sprint(f.lost) }},
	{"turns", func(f figures) string { return fmt.Sprint(f.turns) }},
	{"finished_in_time", func(f figures) string { return fmt.Sprint(f.inTime) }},
	{"late_or_failed", func(f figures) string { return fmt.Sprint(f.late) }},
	{"overtaken", func(f figures) string { return fmt.Sprint(f.overtaken) }},
	{"p99_wait_ms", func(f figures) string { return milliseconds(f.waits, 0.99) }},
	{"longest_wait_ms", func(f figures) string { return milliseconds(f.waits, 1) }},
	{"median_handoff_ms", func(f figures) string { return milliseconds(f.gaps, 0.5) }},
	{"median_release_to_turn_ms", func(f figures) string { return milliseconds(f.handoffs, 0.5) }},
	{"gets", func(f figures) string { return fmt.Sprint(len(f.getLatencies)) }},
	{"failed_gets", func(f figures) string { return fmt.Sprint(len(f.getErrors)) }},
	{"p99_get_ms", func(f figures) string { return milliseconds(f.getLatencies, 0.99) }},
	{"connections", func(f figures) string { return fmt.Sprint(f.connections) }},
	{"connections_opened", func(f figures) string { return fmt.Sprint(f.opened) }},
	{"connections_closed", func(f figures) string { return fmt.Sprint(f.closed) }},
}

// milliseconds formats a quantile. It is empty without times.
func milliseconds(times []time.Duration, q float64) string {
	if len(times) == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", 1000*report.Quantile(times, q).Seconds())
}

// data returns the lines of parity.csv: one for each contender in each run, and one for each row without a run.
func data(rows []row) [][]string {
	measured := []string{"run", "contender"}
	for _, column := range columns {
		measured = append(measured, column.title)
	}
	measured = append(measured, "extra_connections_allowed", "capacity_requests", "cpu_percent")
	heading := slices.Concat([]string{"deployment", "client", "load", "event"}, measured, []string{"verdict", "differences"})
	lines := [][]string{heading}
	for _, r := range rows {
		result := []string{string(r.verdict()), r.reason()}
		if r.missing() {
			lines = append(lines, slices.Concat(r.values(), make([]string, len(measured)), result))
		}
		for i, one := range r.runs {
			for _, c := range r.Load.contenders() {
				lines = append(lines, slices.Concat(r.values(), []string{fmt.Sprint(i + 1), c.String()}, one.cells(c), result))
			}
		}
	}
	return lines
}

func (r run) cells(c contender) (cells []string) {
	for _, column := range columns {
		cells = append(cells, column.cell(r.figures[c]))
	}
	return append(cells, fmt.Sprint(r.allowance), fmt.Sprintf("%.0f", r.capacity), strings.TrimRight(r.busy, " %?"))
}
