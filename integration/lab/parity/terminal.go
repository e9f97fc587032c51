package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

// details describes a run for a terminal, without the figures that are 0 for all contenders. If verbose is true, it adds
// the median wait and the most frequent errors.
func (r run) details(l load, verbose bool) string {
	var b strings.Builder
	for _, column := range columns {
		var cells []string
		for _, c := range l.contenders() {
			cells = append(cells, column.cell(r.figures[c]))
		}
		if slices.ContainsFunc(cells, func(cell string) bool { return cell != "0" && cell != "" }) {
			fmt.Fprintf(&b, "  %s %s", column.title, strings.Join(cells, "/"))
		}
	}
	fmt.Fprintf(&b, "  CPU %s\n", r.busy)
	if !verbose {
		return b.String()
	}
	for c, f := range r.figures {
		fmt.Fprintf(&b, "  %s: median wait %s\n", contender(c), report.Duration(report.Quantile(f.waits, 0.5)))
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

// reasons returns a line for each row that is worse than redsync or has failed.
func reasons(rows []row) string {
	var b strings.Builder
	for _, r := range rows {
		if len(r.worstFaults()) > 0 || r.err != nil {
			fmt.Fprintf(&b, "%s [%s] %s\n", r.situation, r.verdict(), r.reason())
		}
	}
	return b.String()
}
