package search

import (
	"fmt"
	"io"
	"sync"
)

// A report prints findings, and counts the seeds that each excuse has covered.
type report struct {
	mu      sync.Mutex // guards the fields below
	out     io.Writer
	seeds   int
	flagged int // seeds with a finding
	faulty  int // seeds with a finding that has no excuse
	covered map[*excuse]int
}

func newReport(out io.Writer) *report { return &report{out: out, covered: map[*excuse]int{}} }

// add records the findings of one seed.
func (r *report) add(findings []finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	faulty := false
	for _, f := range findings {
		e := excuseFor(f.Scenario, f.Measure)
		if e == nil || *control {
			faulty = true
			r.print("FINDING", f)
			continue
		}
		r.covered[e]++
		if *excused {
			r.print("excused", f)
		}
	}
	r.seeds++
	if len(findings) > 0 {
		r.flagged++
	}
	if faulty {
		r.faulty++
	}
	if r.seeds%100 == 0 {
		fmt.Fprintf(r.out, "%d seeds are done\n", r.seeds)
	}
}

func (r *report) print(label string, f finding) {
	fmt.Fprintf(r.out, "%s, seed %d: %s: redsync %.2f, drop-in %.2f\n", label, f.Seed, f.Measure, f.Theirs, f.Ours)
	fmt.Fprintf(r.out, "    %s\n", f.Scenario.words())
	fmt.Fprintf(r.out, "    make search SCENARIO='%v' ARGS='-from %d'\n", f.Scenario, f.Seed)
}

func (r *report) summarize() {
	fmt.Fprintln(r.out, "\nSeeds that each excuse has covered, by row under \"Differences\" in docs/from-redsync.md:")
	for i := range excuses {
		e := &excuses[i]
		if i == 0 || excuses[i-1].row != e.row {
			fmt.Fprintln(r.out, e.row)
		}
		fmt.Fprintf(r.out, "%6d %5.2f %%  %s, with %s\n", r.covered[e], 100*ratio(r.covered[e], r.seeds), e.measure.name, e.knobs)
	}
	fmt.Fprintf(r.out, "\n%d seeds: %d with excused findings only, %d with a finding that has no excuse\n",
		r.seeds, r.flagged-r.faulty, r.faulty)
}
