package search

import (
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// This file tests the grid itself. It needs no git history.

func TestEachCellHasItsOwnNameAndScenario(t *testing.T) {
	cells := allCells()
	for i, c := range cells {
		for _, other := range cells[:i] {
			if strings.Contains(other.name, c.name) || strings.Contains(c.name, other.name) {
				t.Errorf("the names %s and %s overlap, so CELLS cannot select each one", c.name, other.name)
			}
		}
	}
	named := map[string]string{}
	for _, c := range cells {
		if other, exists := named[c.scenario.String()]; exists {
			t.Errorf("%s and %s have the same scenario", c.name, other)
		}
		named[c.scenario.String()] = c.name
	}
}

func TestAcceptedLossesNameTheirCellsAndStatements(t *testing.T) {
	for name, accepted := range acceptedLosses {
		if name != "redsync" && name != release().Version {
			t.Errorf("%s is not a judge of the grid: delete its losses", name)
		}
		for _, a := range accepted {
			checkStatement(t, a.statement)
			if a.ceiling <= 0 || math.IsInf(a.ceiling, 1) {
				t.Errorf("the loss in %s needs a ceiling", a.cells)
			}
			applies := func(c *comparison) bool { return c.measure == a.measure }
			if a.measure == secondHolders || !slices.ContainsFunc(comparisonsOf(cellsLike(t, a.cells)), applies) {
				t.Errorf("%s cannot have a loss in %s", a.cells, a.measure.name)
			}
		}
	}
}

const sampleCell = "v8/dead/Lock/quiet"

// sideOf returns a side whose runs in the sample cell are made up by a function of their number.
func sideOf(run func(number int, c *counts)) *side {
	return newSide(func(orders []order) (results []counts) {
		for _, o := range orders {
			c := counts{Runs: 1, Clients: 1}
			run(int(o.Seed-seedOf(1, 0)), &c)
			results = append(results, c)
		}
		return results
	})
}

func failing(locks func(number int) int) func(int, *counts) {
	return func(number int, c *counts) { c.Calls[lockCall].Failed.N = locks(number) }
}

func always(n int) func(int) int { return func(int) int { return n } }

func when(condition func(number int) bool, n int) func(int) int {
	return func(number int) int {
		if condition(number) {
			return n
		}
		return 0
	}
}

func secondHolderIn(run int) func(int, *counts) {
	return func(number int, c *counts) {
		if number == run {
			c.SecondHolders = 1
		}
	}
}

func TestGridReplaysWorseCells(t *testing.T) {
	none := failing(always(0))
	for name, test := range map[string]struct {
		theirs, ours func(int, *counts)
		want         int
	}{
		"worse":               {failing(always(10)), failing(always(13)), 1},
		"within the margin":   {failing(always(10)), failing(always(12)), 0},
		"better":              {failing(always(13)), none, 0},
		"only at first":       {none, failing(when(func(n int) bool { return n < 3 }, 100)), 0},
		"one outlier":         {none, failing(when(func(n int) bool { return n == 0 || n == 5 }, 1000)), 0},
		"in every fourth run": {none, failing(when(func(n int) bool { return n%4 == 0 }, 10)), 1},
		"a second holder":     {none, secondHolderIn(1), 1},
		"one on each side":    {secondHolderIn(50), secondHolderIn(1), 0},
	} {
		j := &gridJudge{standard: newStandard("HEAD"), theirs: sideOf(test.theirs), ours: sideOf(test.ours)}
		if got := len(j.worseIn(cellsLike(t, sampleCell))); got != test.want {
			t.Errorf("%s: got %d worse measures, want %d", name, got, test.want)
		}
	}
}

func TestNoJudgeExcusesASecondHolderAfterAnEmptyRestart(t *testing.T) {
	j := &gridJudge{standard: newStandard("HEAD"), theirs: sideOf(secondHolderIn(1)), ours: sideOf(secondHolderIn(1))}
	if worse := j.worseIn(cellsLike(t, "v9/empty/Do/leader")); len(worse) != 1 || !j.fails(worse[0]) {
		t.Errorf("got %v, want one measure that fails the grid", worse)
	}
}

func TestFewerFinishedRequestsAreALoss(t *testing.T) {
	finishing := func(n int) *side { return sideOf(func(_ int, c *counts) { c.Finished = n }) }
	j := &gridJudge{standard: newStandard("HEAD"), theirs: finishing(64), ours: finishing(12)}
	if worse := j.worseIn(cellsLike(t, "v9/none/Do1s/overload")); len(worse) != 1 || worse[0].loss() < 51 {
		t.Errorf("got %v, want a loss of 52 requests", worse)
	}
}

func TestFailedUnlocksCountUnlessTheJudgeHasLostEveryLock(t *testing.T) {
	for kept, want := range map[int]int{0: 0, 1: 1} {
		theirs := sideOf(func(_ int, c *counts) {
			c.Lost = 10 - kept
			c.Calls[unlockCall].Succeeded.N = kept
		})
		ours := sideOf(func(_ int, c *counts) { c.Calls[unlockCall].Failed.N = 3 })
		j := &gridJudge{standard: newStandard("HEAD"), theirs: theirs, ours: ours}
		if got := len(j.worseIn(cellsLike(t, sampleCell))); got != want {
			t.Errorf("the judge keeps %d locks: got %d worse measures, want %d", kept, got, want)
		}
	}
}

func TestGridIgnoresNoise(t *testing.T) {
	noisy := func(stream uint64) *side {
		return sideOf(func(number int, c *counts) {
			c.Calls[lockCall].Failed.N = rand.New(rand.NewPCG(stream, uint64(number))).IntN(10)
		})
	}
	cells, alarms := cellsLike(t, sampleCell), 0
	for i := range uint64(2000) {
		j := &gridJudge{standard: newStandard("HEAD"), theirs: noisy(2 * i), ours: noisy(2*i + 1)}
		alarms += len(j.worseIn(cells))
	}
	if alarms > 4 {
		t.Errorf("got %d false alarms in 2,000 very noisy cells, want at most 4", alarms)
	}
}

func TestGridFailsWithoutAnAcceptedLoss(t *testing.T) {
	last := release().Version
	worseOutcome := failing(always(10))
	worseCost := func(_ int, c *counts) { c.Commands = 100 }
	for _, test := range []struct {
		judge    string
		ours     func(int, *counts)
		accepted acceptedLoss
		want     string
	}{
		{"redsync", worseOutcome, acceptedLoss{}, "1 in outcomes, 0 in time, 0 in cost; 1 fail"},
		{last, worseOutcome, acceptedLoss{}, "WORSE   " + sampleCell},
		{"HEAD", worseOutcome, acceptedLoss{}, "make grid JUDGES=HEAD CELLS=" + sampleCell},
		{last, worseOutcome, acceptedLoss{"/dead/", lockErrors, 10.5, ""}, "; 0 fail"},
		{last, worseOutcome, acceptedLoss{"/dead/", lockErrors, 9.5, ""}, "; 1 fail"},
		{last, worseOutcome, acceptedLoss{"/dead/", lockErrors, 20, ""}, "TOO WIDE"},
		{last, worseOutcome, acceptedLoss{"/dead/", lockErrors, 20, ""}, "; 0 fail"},
		{last, worseOutcome, acceptedLoss{"/burst/", lockErrors, 12, ""}, "; 1 fail"},
		{last, worseOutcome, acceptedLoss{"/dead/", getErrors, 12, ""}, "UNUSED"},
		{last, worseCost, acceptedLoss{}, "0 in outcomes, 0 in time, 1 in cost; 1 fail"},
		{last, worseCost, acceptedLoss{"/dead/", allCommands, 110, ""}, "1 in cost; 0 fail"},
		{"HEAD", worseCost, acceptedLoss{}, "1 in cost; 0 fail"},
		{"redsync", worseCost, acceptedLoss{}, "1 in cost; 0 fail"},
	} {
		j := &gridJudge{standard: newStandard(test.judge), theirs: sideOf(failing(always(0))), ours: sideOf(test.ours)}
		if test.accepted.measure != nil {
			j.accepted = append(j.accepted, test.accepted)
		}
		worse := j.worseIn(cellsLike(t, sampleCell))
		var out strings.Builder
		j.report(&out, worse)
		j.listAccepted(&out, worse)
		out.WriteString(j.summary(worse))
		if !strings.Contains(out.String(), test.want) {
			t.Errorf("against %s with %+v: the report lacks %q:\n%s", test.judge, test.accepted, test.want, &out)
		}
	}
}

func TestRunsAreKeptUntilTheSearchChanges(t *testing.T) {
	module := t.TempDir()
	dir := filepath.Join(module, "lab", "search")
	must(t, os.MkdirAll(dir, 0o700))
	for _, step := range []struct {
		file, text string
		plays      int
	}{
		{"../../go.mod", "redigo v1\n", 2},
		{"../../go.mod", "redigo v1\ngithub.com/redlatch/redlatch v2\n", 0},
		{"../../go.mod", "redigo v2\n", 2},
		{"run_test.go", "a", 2},
		{"run_test.go", "a", 0},
		{"run_test.go", "b", 2},
		{"gridlosses_test.go", "a", 0},
		{"cells_test.go", "a", 0},
		{"selfgrid_test.go", "a", 0},
	} {
		must(t, os.WriteFile(filepath.Join(dir, step.file), []byte(step.text), 0o600))
		played, c := 0, cellsLike(t, sampleCell)[0]
		s := sideOf(func(number int, c *counts) {
			played++
			c.Commands = number
		})
		s.load(filepath.Join(module, "runs.json"), fingerprint(t, dir))
		s.complete(map[*cell]int{c: 2})
		s.save(t, filepath.Join(module, "runs.json"))
		if played != step.plays || s.runsOf(c)[1].Commands != 1 {
			t.Errorf("%+v: got %d new runs, and %+v", step, played, s.runsOf(c))
		}
	}
}
