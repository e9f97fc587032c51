package search

import (
	"fmt"
	"io"
	"sync"
)

// A report prints the findings of one judge, and counts the seeds that each allowance has covered.
type report struct {
	*standard

	mu                 sync.Mutex // guards the fields below
	out                io.Writer
	seeds              int
	flagged            int // seeds with a finding
	faulty             int // seeds with a finding that has no allowance
	unfinished         int // further seeds, which the time limit has ended
	open               int // seeds of which some measures were left out: see openFindings
	aimed, faultyAimed int // scenarios, which do not count as seeds
	covered            map[*allowance]int
}

func newReport(out io.Writer, std *standard) *report {
	return &report{standard: std, out: out, covered: map[*allowance]int{}}
}

// add records the findings of one seed.
func (r *report) add(findings []finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seeds++
	if len(findings) > 0 {
		r.flagged++
	}
	if r.record(findings) {
		r.faulty++
	}
	if r.seeds%100 == 0 {
		fmt.Fprintf(r.out, "%d seeds are done against %v\n", r.seeds, r.standard)
	}
}

// addAimed records the findings of one aimed scenario.
func (r *report) addAimed(findings []finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.aimed++
	if r.record(findings) {
		r.faultyAimed++
	}
}

// record reports whether a finding lacks an allowance.
func (r *report) record(findings []finding) (faulty bool) {
	for _, f := range findings {
		a := r.cover(f)
		if a == nil {
			faulty = true
			r.print("FINDING", f)
			continue
		}
		r.covered[a]++
		if *excused {
			r.print("stated", f)
		}
	}
	return faulty
}

// addUnfinished does not fail the search, because a busy machine can be the cause.
func (r *report) addUnfinished(seed uint64, command string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unfinished++
	fmt.Fprintf(r.out, "UNFINISHED, seed %d\n    %s\n", seed, command)
}

// addOpen records a seed of which some measures are left out because of a known loss.
func (r *report) addOpen(seed uint64, loss, command string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open++
	fmt.Fprintf(r.out, "OPEN against %v, seed %d: %s\n    %s\n", r.standard, seed, loss, command)
}

// print writes only once, because the reports of all judges share their output.
func (r *report) print(label string, f finding) {
	verdict := fmt.Sprintf("%s is worse than %v: %s: %.2f instead of %.2f", contender(f.Scenario), r.standard, f.Measure, f.Ours, f.Theirs)
	command := fmt.Sprintf("make search JUDGES=%s SCENARIO='%v' ARGS='%s'", r.name, f.Scenario, argsOf(f.Seed))
	fmt.Fprintf(r.out, "%s, seed %d: %s\n    %s\n    %s\n", label, f.Seed, verdict, f.Scenario.words(), command)
}

func (r *report) listAllowances() {
	if len(r.allowances) > 0 {
		fmt.Fprintf(r.out, "\nSeeds that show each stated loss against %v:\n", r.standard)
	}
	for i := range r.allowances {
		a := &r.allowances[i]
		if i == 0 || r.allowances[i-1].statement != a.statement {
			fmt.Fprintln(r.out, a.statement)
		}
		fmt.Fprintf(r.out, "%6d %5.2f %%  %s, with %s\n", r.covered[a], 100*ratio(r.covered[a], r.seeds), a.measure.name, a.knobs)
	}
}

func (r *report) summarize() {
	fmt.Fprintf(r.out, "%d seeds against %v: %d with stated losses only, %d with a finding\n",
		r.seeds, r.standard, r.flagged-r.faulty, r.faulty)
	if r.aimed > 0 {
		fmt.Fprintf(r.out, "    and %d aimed scenarios: %d with a finding\n", r.aimed, r.faultyAimed)
	}
	if r.open > 0 {
		fmt.Fprintf(r.out, "    %d OPEN among them: the measures of a known finding are left out\n", r.open)
	}
	if r.unfinished > 0 {
		fmt.Fprintf(r.out, "    and %d UNFINISHED: repeat each one, because a slow seed often has a finding\n", r.unfinished)
	}
}

// contender names the side that the judge examines.
func contender(s scenario) string {
	switch {
	case *control:
		return "the control"
	case s.has("api"):
		return "Do"
	}
	return "the drop-in"
}

// argsOf returns the flags that repeat a seed.
func argsOf(seed uint64) string {
	if *control {
		return fmt.Sprint("-control -from ", seed)
	}
	return fmt.Sprint("-from ", seed)
}
