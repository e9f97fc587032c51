package search

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// This file tests the comparison with a release. It needs no git history.

func TestPricesAreNewerThanTheLastRelease(t *testing.T) {
	changelog, err := os.ReadFile(filepath.Join(repository, "CHANGELOG.md"))
	must(t, err)
	newer, _, found := strings.Cut(string(changelog), "\n## "+lastRelease(t)+" ")
	if !found {
		t.Fatalf("the changelog lacks the release %s", lastRelease(t))
	}
	for _, p := range prices {
		if p.statement == "" || !strings.Contains(newer, p.statement) {
			t.Errorf("the changelog lacks %q above %s: add the line, or delete a price that was released", p.statement, lastRelease(t))
		}
		if p.ceiling.factor < 1 || math.IsInf(p.ceiling.factor+p.ceiling.slack, 0) {
			t.Errorf("the price %q needs a finite ceiling with a factor of at least 1", p.statement)
		}
		checkKnobs(t, p)
	}
}

func TestReleaseAcceptsOnlyPrices(t *testing.T) {
	for name, test := range map[string]struct {
		extra map[string]int // the commands that each knob adds to 100
		want  string
	}{
		"within the margin":    {map[string]int{"workers": 25}, ""},
		"above the margin":     {map[string]int{"workers": 35}, "workers=8"},
		"excused with redsync": {map[string]int{"nochannels": 900}, "nochannels=yes"},
		"below the ceiling":    {map[string]int{"setnx": 190}, ""},
		"above the ceiling":    {map[string]int{"setnx": 210}, "setnx=yes"},
		"above it unshrunk":    {map[string]int{"setnx": 190, "workers": 20}, "setnx=yes workers=8"},
	} {
		std := newStandard("1.2.3", "")
		std.allowances = append(std.allowances, allowance{commands, "setnx", margin{factor: 3}, "a price"})
		j := judgeOfCommands(std, func(o order) int {
			sum := 100
			for knob := range o.Scenario {
				sum += test.extra[knob]
			}
			return sum
		})
		var out strings.Builder
		newReport(&out, std).add(j.examine(mustParse(t, "setnx=yes nochannels=yes workers=8")))
		_, got, printed := strings.Cut(out.String(), "JUDGES=1.2.3 SCENARIO='")
		got, _, _ = strings.Cut(got, "'")
		if got != test.want || printed != strings.Contains(out.String(), "is worse than redlatch 1.2.3") {
			t.Errorf("%s: got %q, want a finding with %q", name, &out, test.want)
		}
	}
}

func TestReleasePlaysInItsOwnProcess(t *testing.T) {
	if _, err := build(t, t.TempDir()); err == nil {
		t.Error("the search compiles without the sources of the release")
	}
	sources, err := filepath.Abs(repository)
	must(t, err)
	program, err := build(t, sources)
	must(t, err)
	j := newJudge(t, 1, newStandard("1.2.3", program))
	sum := j.sum(mustParse(t, "api=Do holders=10 close=yes requests=10"), 0, 2)
	for _, c := range []counts{sum.theirs, sum.ours} {
		if c.Kept != 20 || c.Calls[closeCall].Succeeded.N != 2 || c.Length != sum.theirs.Length { // redsync would have no Close
			t.Errorf("got %+v, want 20 kept locks and 2 calls of Close in %v", c, sum.theirs.Length)
		}
	}
}
