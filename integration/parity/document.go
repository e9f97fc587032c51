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

//go:embed causes.md
var causes string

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

func (l load) columns() []column {
	if l.hasDeadlines() {
		return loadColumns
	}
	return columns
}

func milliseconds(d time.Duration) string {
	return fmt.Sprint(d.Round(time.Millisecond).Milliseconds())
}

// cells returns one cell for each column. A cell contains the figures of all contenders that support the load.
func (r run) cells(l load) (cells []string) {
	for _, column := range l.columns() {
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
			table = append(table, slices.Concat(label, one.cells(r.Load), []string{one.busy, result}))
			label, result = []string{"", "", "", "(repeated)"}, ""
		}
	}
	return "Each cell shows redsync / the drop-in / `Do`.\n\n" + report.Table(table)
}

// summary returns the number of rows with each verdict, the totals, and the rows that were not measured.
func summary(rows []row) string {
	var all row
	count := make(map[verdict]int)
	for _, r := range rows {
		if !r.Load.hasDeadlines() && !r.missing() {
			all.runs = append(all.runs, r.runs[0])
		}
		count[r.verdict()]++
	}
	totals := [][]string{{"first runs without deadlines", "calls", "second holders", "failed calls", "lost locks", "GETs", "failed GETs"}}
	for c, f := range all.sum().figures {
		totals = append(totals, []string{[...]string{"redsync", "the drop-in", "`Do`"}[c],
			fmt.Sprint(f.calls), fmt.Sprint(f.secondHolders), fmt.Sprint(f.failed), fmt.Sprint(f.lost),
			fmt.Sprint(len(f.getLatencies)), fmt.Sprint(len(f.getErrors))})
	}
	text := fmt.Sprintf("Situations: %d. Worse than redsync: %d. Worse within the noise: %d. Worse in one of two runs, but not in their sum: %d.\n",
		len(rows), count[worse], count[withinNoise], count[worseOnce])
	if n := len(worseIn(rows, connecting)); n > 0 {
		text += fmt.Sprintf("Of the [worse situations](#where-redlatch-is-worse), %d differ only in their connections.\n", n)
	}
	if all.runs != nil {
		text += "\n" + report.Table(totals)
	}
	return text + overloadSummary(rows) + reasonsTable(rows, notMeasured)
}

func worseIn(rows []row, c concern) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.concern() != c })
}

// worseRows lists each row that is worse than redsync once, under its most important concern.
func worseRows(rows []row) string {
	table := func(c concern) string { return reasonsTable(worseIn(rows, c), worse, withinNoise) }
	return section("### Second holders, lost locks, requests in time and GETs", table(outcomes)) +
		section("### Failed calls, waits and turns", table(waiting)) +
		section("### Only connections", table(connecting))
}

// section returns an empty line, a heading and its text. It is empty if the text is empty.
func section(heading, text string) string {
	if text == "" {
		return ""
	}
	return "\n" + heading + "\n\n" + strings.TrimSpace(text) + "\n"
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

// results returns the sections with figures. The explanation follows the rows that are worse than redsync.
func results(rows []row, explanation string) string {
	text := section("## Summary", summary(rows)) +
		section("## Where redlatch is worse", worseRows(rows)+explanation) +
		section("## Requests with deadlines", loadResults(filter(rows, under(deadlineLoads...))))
	if plain := filter(rows, func(s situation) bool { return !s.Load.hasDeadlines() }); len(plain) > 0 {
		text += section("## Requests without deadlines", targetsTable(plain)+"\n"+rowsTable(plain))
	}
	return text
}

const introduction = "# Comparison with redsync\n\n" +
	"redsync, the [drop-in](../from-redsync.md) and `Do` run side by side on real servers. A situation consists of a deployment,\n" +
	"a client, a load and an event, such as a crash. The GETs stand for the program's other commands. See the [method](#method)\n" +
	"for details, and the [benchmarks](results.md) for the speed.\n"

// document returns the text of parity.md.
func document(rec record) string {
	var rules strings.Builder
	for _, rule := range exclusions {
		fmt.Fprintf(&rules, "- %s\n", rule.reason)
	}
	about := fmt.Sprintf("`make parity` writes this page. The run took %.0f minutes. %s\n\n", rec.Took.Minutes(), rec.Machine)
	return introduction + results(rec.rows(), "\n"+causes) +
		section("## Method", about+method+"\n"+rules.String()) +
		section("### Loads with deadlines", loadMethod)
}

// details describes a run for a terminal. If verbose is true, it adds more times and the most frequent errors.
func (r run) details(l load, verbose bool) string {
	var b strings.Builder
	for i, cell := range r.cells(l) {
		fmt.Fprintf(&b, "  %s %s", l.columns()[i].title, strings.ReplaceAll(cell, " ", ""))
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
