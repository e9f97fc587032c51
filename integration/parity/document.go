package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/integration/internal/report"
)

//go:embed method.md
var method string

// A column shows one figure of each contender.
type column struct {
	title string
	cell  func(figures) string
}

// columns contains the figures of a row.
var columns = []column{
	{"second holders", func(f figures) string { return fmt.Sprint(f.secondHolders) }},
	{"failed calls", func(f figures) string { return fmt.Sprint(f.failed) }},
	{"lost locks", func(f figures) string { return fmt.Sprint(f.lost) }},
	{"p99 wait in ms", func(f figures) string { return milliseconds(f.p99()) }},
	{"connections", func(f figures) string { return fmt.Sprint(f.connections) }},
	{"turns", func(f figures) string { return fmt.Sprint(f.turns) }},
	{"failed GETs", func(f figures) string { return fmt.Sprint(len(f.getErrors)) }},
	{"p99 GET in ms", func(f figures) string { return milliseconds(f.getP99()) }},
	{"opened", func(f figures) string { return fmt.Sprint(f.opened) }},
	{"closed", func(f figures) string { return fmt.Sprint(f.closed) }},
}

func milliseconds(d time.Duration) string {
	return fmt.Sprint(d.Round(time.Millisecond).Milliseconds())
}

// cells returns one cell for each column. A cell contains the figures of all contenders that support the load.
func (r run) cells(l load, columns []column) (cells []string) {
	for _, column := range columns {
		var figures []string
		for _, c := range l.contenders() {
			figures = append(figures, column.cell(r.figures[c]))
		}
		cells = append(cells, strings.Join(figures, " / "))
	}
	return cells
}

// rowsTable returns a table with a line for each run.
func rowsTable(rows []row) string {
	table := [][]string{{"deployment", "client", "load", "event"}}
	for _, column := range columns {
		table[0] = append(table[0], column.title)
	}
	table[0] = append(table[0], "CPU", "verdict")
	for _, r := range rows {
		label, result := r.values(), string(r.verdict())
		if r.verdict() == worse {
			result = "**" + result + "**"
		}
		if len(r.runs) == 0 {
			table = append(table, slices.Concat(label, make([]string, len(columns)+1), []string{result}))
		}
		for _, one := range r.runs {
			table = append(table, slices.Concat(label, one.cells(r.Load, columns), []string{one.busy, result}))
			label, result = []string{"", "", "", "(repeated)"}, ""
		}
	}
	return "Each cell shows redsync / the drop-in / `Do`.\n\n" + report.Table(table)
}

// summary returns the totals, the targets, and the rows that are worse or were not measured.
func summary(rows []row) string {
	var all row
	count := make(map[verdict]int)
	for _, r := range rows {
		all.runs = append(all.runs, r.runs[:min(1, len(r.runs))]...)
		count[r.verdict()]++
	}
	totals := [][]string{{"first run of all situations", "calls", "second holders", "failed calls", "lost locks", "GETs", "failed GETs"}}
	for c, f := range all.sum().figures {
		totals = append(totals, []string{[...]string{"redsync", "the drop-in", "`Do`"}[c],
			fmt.Sprint(f.calls), fmt.Sprint(f.secondHolders), fmt.Sprint(f.failed), fmt.Sprint(f.lost),
			fmt.Sprint(len(f.getLatencies)), fmt.Sprint(len(f.getErrors))})
	}
	text := fmt.Sprintf("Situations: %d. Worse than redsync: %d. Worse within the noise: %d. Worse in one of two runs, but not in their sum: %d.\n\n%s",
		len(rows), count[worse], count[withinNoise], count[worseOnce], report.Table(totals))
	if targets := targetsTable(rows); targets != "" {
		text += "\n" + targets
	}
	others := slices.DeleteFunc(slices.Clone(rows), row.onlyConnections)
	text += reasonsTable(others, notMeasured, worse, withinNoise)
	if n := len(rows) - len(others); n > 0 {
		connections := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !r.onlyConnections() })
		text += fmt.Sprintf("\n<details><summary>Situations that are worse only in their connections: %d</summary>\n%s\n</details>\n",
			n, reasonsTable(connections, worse, withinNoise))
	}
	return text
}

// reasonsTable returns an empty line and a table of the rows with the given verdicts. It is empty without such rows.
func reasonsTable(rows []row, verdicts ...verdict) string {
	table := [][]string{{"situation", "verdict", "runs", "figures against those of redsync"}}
	for _, v := range verdicts {
		for _, r := range rows {
			if r.verdict() == v {
				table = append(table, []string{strings.Join(r.values(), ", "), string(v), fmt.Sprint(len(r.runs)), r.reason()})
			}
		}
	}
	if len(table) == 1 {
		return ""
	}
	return "\n" + report.Table(table)
}

// document returns the text of parity.md.
func document(rows []row, took time.Duration) string {
	var rules strings.Builder
	for _, rule := range exclusions {
		fmt.Fprintf(&rules, "- %s\n", rule.reason)
	}
	return fmt.Sprintf("# Comparison with redsync\n\n`make parity` writes this page. The run took %.0f minutes. %s\n\n## Summary\n\n%s\n## Situations\n\n%s%s\n%s\nThese rules exclude the impossible pairs:\n\n%s",
		took.Minutes(), machine(), summary(rows), rowsTable(rows), reasonsTable(rows, worseOnce), method, &rules)
}

// withSummary returns the text of a guide with a new summary between the markers of a page.
func withSummary(guide, page, summary string) (string, error) {
	summaryBegins, summaryEnds := "<!-- "+page+" begins -->", "<!-- "+page+" ends -->"
	before, rest, _ := strings.Cut(guide, summaryBegins)
	_, after, found := strings.Cut(rest, summaryEnds)
	if !found {
		return "", fmt.Errorf("the summary has no place: add the lines %s and %s", summaryBegins, summaryEnds)
	}
	return before + summaryBegins + "\n" + summary + "\n" + summaryEnds + after, nil
}

// details describes a run for a terminal. If verbose is true, it adds more times and the most frequent errors.
func (r run) details(l load, columns []column, verbose bool) string {
	var b strings.Builder
	for i, cell := range r.cells(l, columns) {
		fmt.Fprintf(&b, "  %s %s", columns[i].title, strings.ReplaceAll(cell, " ", ""))
	}
	fmt.Fprintf(&b, "  CPU %s\n", r.busy)
	if !verbose {
		return b.String()
	}
	for c, f := range r.figures {
		fmt.Fprintf(&b, "  %s: %d calls, median wait %s, longest wait %s, median handoff %s\n", contender(c), f.calls,
			report.Duration(report.Quantile(f.waits, 0.5)), report.Duration(report.Quantile(f.waits, 1)), report.Duration(report.Quantile(f.handoffs, 0.5)))
		b.WriteString(frequentErrors("call", f.errors))
		b.WriteString(frequentErrors("GET", f.getErrors))
	}
	return b.String()
}

// frequentErrors returns a line for each of the three most frequent errors. Errors that differ only in numbers count as
// the same error.
func frequentErrors(label string, texts []string) string {
	digits := regexp.MustCompile(`\d+`)
	count, example := make(map[string]int), make(map[string]string)
	for _, text := range texts {
		kind := digits.ReplaceAllString(text, "")
		count[kind]++
		example[kind] = text
	}
	kinds := slices.SortedFunc(maps.Keys(count), func(a, b string) int { return cmp.Or(count[b]-count[a], strings.Compare(a, b)) })
	var b strings.Builder
	for _, kind := range kinds[:min(3, len(kinds))] {
		fmt.Fprintf(&b, "    %d × %s: %q\n", count[kind], label, example[kind])
	}
	return b.String()
}
