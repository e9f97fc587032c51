package search

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	grid     = flag.Bool("grid", false, "play the grid")
	selected = flag.String("cells", "", "with -grid: a regular expression for the names of the cells; a single cell shows all its measures")
)

// workingTree plays with the redlatch of this program.
var workingTree = &standard{name: "of the working tree", program: os.Args[0]}

// TestGrid implements `make grid`.
func TestGrid(t *testing.T) {
	if !*grid {
		t.Skip("the whole grid runs only in make grid")
	}
	cells := cellsLike(t, *selected)
	if len(cells) == 1 {
		cells[0].runs = confirmingPairs
	}
	ours := newSide(inChildren(t, workingTree))
	search := fingerprint(t, ".")
	var summaries []string
	for _, std := range standards(t) {
		fmt.Printf("\nplaying %d cells against %v\n", len(cells), std)
		j := newGridJudge(t, std, ours)
		cache := filepath.Join(filepath.Dir(os.Args[0]), std.revision+".json")
		j.theirs.load(cache, search)
		worse := j.worseIn(cells)
		j.theirs.save(t, cache)
		if len(cells) == 1 {
			j.show(os.Stdout, cells[0])
		}
		j.report(os.Stdout, worse)
		if slices.ContainsFunc(worse, j.fails) {
			t.Fail()
		}
		if *selected == "" {
			j.listAccepted(os.Stdout, worse)
		}
		summaries = append(summaries, j.summary(worse))
	}
	fmt.Printf("\n%s\n", strings.Join(summaries, "\n"))
}

// TestSomeCells plays the part of the grid that `make nightly` plays: some cells of each client, against redsync.
func TestSomeCells(t *testing.T) {
	cells := cellsLike(t, "/none/Do1s/busy|/stall2/Lock3s/quiet|/cut/Do/leader|v9/burst/Lock/quiet|v9/thirddies/TryLock/three")
	j := newGridJudge(t, newStandard("redsync"), newSide(inChildren(t, workingTree)))
	if worse := j.worseIn(cells); slices.ContainsFunc(worse, j.fails) {
		j.report(t.Output(), worse)
		t.Fail()
	}
}

func newGridJudge(t *testing.T, std *standard, ours *side) *gridJudge {
	return &gridJudge{std, newSide(inChildren(t, std)), ours, acceptedLosses[std.name]}
}

func cellsLike(t *testing.T, pattern string) []*cell {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		t.Fatalf("invalid CELLS: %v", err)
	}
	cells := slices.DeleteFunc(allCells(), func(c *cell) bool { return !wanted.MatchString(c.name) })
	if len(cells) == 0 {
		t.Fatalf("no cell matches %q: use the names of cells_test.go, as in v8/burst/Lock/quiet", pattern)
	}
	return cells
}
