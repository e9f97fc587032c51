package search

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// report prints the worse comparisons by class and measure. Of those that do not fail the grid, it prints one example.
// Against a commit, it prints all.
func (j *gridJudge) report(out io.Writer, worse []*comparison) {
	slices.SortFunc(worse, func(a, b *comparison) int {
		return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.measure.name, b.measure.name), cmp.Compare(b.loss(), a.loss()))
	})
	for len(worse) > 0 {
		end := slices.IndexFunc(worse, func(c *comparison) bool { return c.measure.name != worse[0].measure.name })
		if end < 0 {
			end = len(worse)
		}
		j.reportMeasure(out, worse[:end])
		worse = worse[end:]
	}
}

func (j *gridJudge) reportMeasure(out io.Writer, worse []*comparison) {
	example := worse[max(slices.IndexFunc(worse, j.fails), 0)]
	fmt.Fprintf(out, "%s, %s: worse than %v in %d cells\n", classNames[example.class], example.measure.name, j.standard, len(worse))
	for _, c := range worse {
		if j.fails(c) || c == example || j.kind == commit || *excused {
			fmt.Fprintf(out, "    %-7s %-40s %8.1f instead of %.1f\n", j.verdict(c), c.cell.name, c.ours, c.theirs)
		}
	}
	fmt.Fprintf(out, "    make grid JUDGES=%s CELLS=%s\n", j.name, example.cell.name)
}

func (j *gridJudge) verdict(c *comparison) string {
	switch {
	case j.fails(c):
		return "WORSE"
	case j.entryFor(c) != nil:
		return "stated"
	}
	return "counted"
}

// listAccepted prints the use of each accepted loss. Its advice fails no run, because a loss varies from run to run.
func (j *gridJudge) listAccepted(out io.Writer, worse []*comparison) {
	for i := range j.accepted {
		a := &j.accepted[i]
		cells, highest := 0, 0.
		for _, c := range worse {
			if j.entryFor(c) == a {
				cells++
				highest = max(highest, c.loss())
			}
		}
		advice := ""
		if cells == 0 { // a loss near the margin shows only in some runs
			advice = ": UNUSED, delete the entry if no run uses it"
		} else if a.ceiling > 1.5*highest+a.measure.margin.slack {
			advice = ": TOO WIDE, lower the ceiling if no run comes close to it"
		}
		fmt.Fprintf(out, "stated against %v: %s in %d cells of %s, by up to %.1f of %g%s\n",
			j.standard, a.measure.name, cells, a.cells, highest, a.ceiling, advice)
	}
}

// summary counts the worse cells. A cell counts only in its first class.
func (j *gridJudge) summary(worse []*comparison) string {
	var parts []string
	counted := map[*cell]bool{}
	for rank, name := range classNames {
		before := len(counted)
		for _, c := range worse {
			if c.class == class(rank) {
				counted[c.cell] = true
			}
		}
		parts = append(parts, fmt.Sprint(len(counted)-before, " in ", name))
	}
	failing := map[*cell]bool{}
	for _, c := range worse {
		if j.fails(c) {
			failing[c.cell] = true
		}
	}
	return fmt.Sprintf("cells that are worse than %v: %s; %d fail", j.standard, strings.Join(parts, ", "), len(failing))
}

// show prints all measures of a cell.
func (j *gridJudge) show(out io.Writer, c *cell) {
	fmt.Fprintf(out, "%s: %s\n%15v %12s   mean of %d runs\n", c.name, c.scenario.words(), j.standard, contender(c.scenario), c.runs)
	for _, each := range comparisonsOf([]*cell{c}) {
		each.look(j.pairs(c, 0))
		fmt.Fprintf(out, "%15.2f %12.2f   %s\n", each.theirs, each.ours, each.measure.name)
	}
	fmt.Fprintf(out, "each call and command: make search JUDGES=%s SCENARIO='%v' ARGS='-from 1 -events'\n", j.name, c.scenario)
}
