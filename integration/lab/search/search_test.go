package search

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	redis8 "github.com/go-redis/redis/v8"
	"github.com/redis/go-redis/v9/logging"
	lua "github.com/yuin/gopher-lua"
	"golang.org/x/sync/errgroup"
)

var (
	seeds   = flag.Int("seeds", 0, "search this number of seeds")
	period  = flag.Duration("for", 0, "without -seeds: begin further seeds for this time")
	fixed   = flag.Bool("fixed", false, "without -seeds and -for: search the fixed seeds")
	from    = flag.Uint64("from", 0, "the first seed; 0 chooses a random one")
	judges  = flag.String("judges", "", "redsync, the version of the last release or commits, separated by commas; by default, the first two")
	aim     = flag.String("with", "", "set these knobs in the scenario of each seed, such as 'values=request'")
	control = flag.Bool("control", false, "compare each judge with itself, which must give no finding")
	excused = flag.Bool("excused", false, "also print the findings and the worse cells that do not fail the run")
	shown   = flag.String("scenario", "", "print all measures for these knobs, such as 'servers=3 rtt=80ms'")
	tracing = flag.Bool("events", false, "with -scenario: print the calls and commands of one run of each library")

	// The search passes these flags to its own processes.
	child   = flag.Bool("child", false, "examine -scenario with one judge, and print the findings as JSON")
	aimed   = flag.Bool("aimed", false, "with -child: -scenario is an aimed scenario")
	isOpen  = flag.Bool("open", false, "with -child: leave out the measures of the seed's open finding")
	program = flag.String("program", "", "with -child: the search, compiled with the judge")
	serving = flag.Bool("serve", false, "play the runs that the standard input orders")
)

func TestMain(m *testing.M) {
	logging.Disable()
	redis8.SetLogger(new(logging.VoidLogger))
	// Miniredis creates an interpreter for each script that it runs, which takes most of the time.
	lua.RegistrySize = 256
	lua.CallStackSize = 16
	m.Run()
}

// TestSearch implements `make search`.
func TestSearch(t *testing.T) {
	if *from == 0 {
		*from = 1 + rand.Uint64N(1e12)
	}
	switch {
	case *serving:
		serve(t)
	case *child:
		examineHere(t)
	case *shown != "":
		s := mustParse(t, *shown+" "+*aim)
		for _, std := range standards(t) {
			show(t, newJudge(t, *from, std), s)
		}
	case *seeds > 0, *period > 0:
		search(t, nil, nil)
	case *fixed:
		*from = 1
		*seeds = lastFixedSeed
		search(t, openFindings, aimedScenarios())
	default:
		t.Skip("seeds run only in make search")
	}
}

// search plays the seeds that the flags select. Redsync judges neither the measures in open nor the aimed scenarios.
func search(t *testing.T, open map[uint64]openFinding, aimed []string) {
	mustParse(t, *aim)
	var reports []*report
	for _, std := range standards(t) {
		reports = append(reports, newReport(os.Stdout, std))
	}
	fmt.Printf("searching from seed %d\n", *from)
	ctx, wanted := limits(t)
	var children errgroup.Group
	children.SetLimit(runtime.GOMAXPROCS(0))
	for _, r := range reports {
		for i := 0; !r.isRedsync() && i < len(aimed); i++ {
			s := mustParse(t, aimed[i])
			children.Go(func() error {
				findings, err := examineInChild(ctx, r.standard, s, 1, "-aimed")
				if err != nil {
					t.Error(err)
				}
				r.addAimed(findings)
				return nil
			})
		}
	}
	for seed := *from; wanted(seed); seed++ {
		for _, r := range reports {
			repeat := fmt.Sprintf("make search JUDGES=%s ARGS='%s -seeds 1 -with %q'", r.name, argsOf(seed), *aim)
			var flags []string
			if f, known := open[seed]; known && r.isRedsync() {
				r.addOpen(seed, f.loss, repeat)
				flags = []string{"-open"}
			}
			children.Go(func() error {
				switch findings, err := examineInChild(ctx, r.standard, generate(seed, *aim), seed, flags...); {
				case err == nil:
					r.add(findings)
				case ctx.Err() != nil:
					r.addUnfinished(seed, repeat)
				default:
					t.Errorf("%v\nrepeat: %s", err, repeat)
				}
				return nil
			})
		}
	}
	children.Wait()
	for _, r := range reports {
		r.listAllowances()
	}
	fmt.Println()
	for _, r := range reports {
		r.summarize()
		if r.faulty+r.faultyAimed > 0 {
			t.Fail()
		}
	}
}

// limits returns the context of all seeds, and a function that reports whether a further seed should begin.
func limits(t *testing.T) (ctx context.Context, wanted func(seed uint64) bool) {
	if *seeds > 0 {
		return t.Context(), func(seed uint64) bool { return seed < *from+uint64(*seeds) }
	}
	end := time.Now().Add(*period)
	ctx, cancel := context.WithDeadline(t.Context(), end.Add(45*time.Second))
	t.Cleanup(cancel)
	return ctx, func(uint64) bool { return !passed(end) }
}

// examineInChild gives a seed its own process, because a process can run only one bubble at a time, and gets slower
// with each one.
func examineInChild(ctx context.Context, std *standard, s scenario, seed uint64, flags ...string) (findings []finding, err error) {
	cmd := newChild(ctx, os.Args[0], "-test.timeout=20m", "-child",
		"-judges="+std.name, "-program="+std.program, "-scenario="+s.String(),
		fmt.Sprint("-from=", seed), fmt.Sprint("-control=", *control))
	cmd.Args = append(cmd.Args, flags...)
	out, err := cmd.CombinedOutput()
	if err == nil {
		err = json.NewDecoder(bytes.NewReader(out)).Decode(&findings)
	}
	if err != nil {
		return nil, fmt.Errorf("seed %d (%v): %w\n%s", seed, s, err, out)
	}
	return findings, nil
}

// examineHere is the other end of [examineInChild].
func examineHere(t *testing.T) {
	std := newStandard(*judges)
	std.program = *program
	if *isOpen {
		std.leaveOut(openFindings[*from].measures)
	}
	j := newJudge(t, *from, std)
	examine := j.examine
	if *aimed {
		examine = j.examineAimed
	}
	must(t, json.NewEncoder(os.Stdout).Encode(examine(mustParse(t, *shown))))
}

// newChild returns the command for a process of the search that uses one processor.
func newChild(ctx context.Context, program string, flags ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, append([]string{"-test.run=^TestSearch$"}, flags...)...)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400", "GODEBUG=madvdontneed=0")
	return cmd
}

// show prints all measures of a scenario. It fails if the working tree is worse without an allowance.
func show(t *testing.T, j *judge, s scenario) {
	pairs := confirmingPairs
	if *tracing {
		pairs = 1
	}
	sum := j.sum(s, 0, pairs)
	fmt.Printf("%s\n%15v %12s   mean of %d runs\n", s.words(), j.standard, contender(s), pairs)
	for _, m := range j.measures {
		f := j.finding(s, m, sum)
		verdict := ""
		switch a := j.cover(f); {
		case !m.worse(s, sum):
		case a != nil:
			verdict = ": worse, as stated for: " + a.statement
		default:
			verdict = ": WORSE"
			t.Fail()
		}
		fmt.Printf("%15.2f %12.2f   %s%s\n", f.Theirs, f.Ours, m.name, verdict)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
