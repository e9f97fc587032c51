package search

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"github.com/redis/go-redis/v9/logging"
	lua "github.com/yuin/gopher-lua"
	"golang.org/x/sync/errgroup"
)

var (
	seeds   = flag.Int("seeds", 0, "search this number of seeds")
	from    = flag.Uint64("from", 0, "the first seed; 0 chooses a random one")
	control = flag.Bool("control", false, "compare redsync with itself, which must give no finding")
	excused = flag.Bool("excused", false, "also print the findings that have an excuse")
	shown   = flag.String("scenario", "", "print all measures for these knobs, such as 'servers=3 rtt=80ms'")
	tracing = flag.Bool("events", false, "with -scenario: print the calls and commands of one run of each library")
	child   = flag.Bool("child", false, "examine the seed of -from, and print its findings as JSON")
)

func TestMain(m *testing.M) {
	logging.Disable()
	// Miniredis creates an interpreter for each script that it runs, which takes most of the time.
	lua.RegistrySize = 256
	lua.CallStackSize = 16
	m.Run()
}

// TestSearch implements `make search`.
func TestSearch(t *testing.T) {
	contender := withDropIn
	if *control {
		contender = withRedsync
	}
	if *from == 0 {
		*from = 1 + rand.Uint64N(1e12)
	}
	switch j := newJudge(t, *from, contender); {
	case *child:
		if err := json.NewEncoder(os.Stdout).Encode(j.examine(generate(*from))); err != nil {
			t.Fatal(err)
		}
	case *shown != "":
		show(t, j, *shown)
	case *seeds > 0:
		search(t)
	default:
		t.Skip("random seeds run only in make search")
	}
}

func search(t *testing.T) {
	fmt.Printf("searching %d seeds from %d\n", *seeds, *from)
	r := newReport(os.Stdout)
	var children errgroup.Group
	children.SetLimit(runtime.GOMAXPROCS(0))
	for i := range uint64(*seeds) {
		children.Go(func() error {
			findings, err := examineInChild(t, *from+i)
			if err != nil {
				t.Errorf("%v\nrepeat: make search ARGS='-from %d -seeds 1'", err, *from+i)
			}
			r.add(findings)
			return nil
		})
	}
	children.Wait()
	r.summarize()
	if r.faulty > 0 {
		t.Fail()
	}
}

// examineInChild gives a seed its own process, because a process can run only one bubble at a time, and gets slower
// with each one.
func examineInChild(t *testing.T, seed uint64) (findings []finding, err error) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSearch$", "-test.timeout=20m", "-child",
		fmt.Sprint("-from=", seed), fmt.Sprint("-control=", *control))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400")
	out, err := cmd.CombinedOutput()
	if err == nil {
		err = json.NewDecoder(bytes.NewReader(out)).Decode(&findings)
	}
	if err != nil {
		return nil, fmt.Errorf("seed %d (%v): %w\n%s", seed, generate(seed), err, out)
	}
	return findings, nil
}

// show prints all measures of a scenario. It fails if the drop-in is worse without an excuse.
func show(t *testing.T, j *judge, text string) {
	s, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	pairs := confirmingPairs
	if *tracing {
		pairs = 1
	}
	sum := j.sum(s, 0, pairs)
	fmt.Printf("%s\n%10s %10s   mean of %d runs\n", s.words(), "redsync", "drop-in", pairs)
	for _, m := range measures {
		f := j.finding(s, m, sum)
		verdict := ""
		switch e := excuseFor(s, m.name); {
		case !m.worse(sum):
		case e != nil:
			verdict = ": worse, as stated for: " + e.row
		default:
			verdict = ": WORSE"
			t.Fail()
		}
		fmt.Printf("%10.2f %10.2f   %s%s\n", f.Theirs, f.Ours, m.name, verdict)
	}
}
