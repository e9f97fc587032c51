package search

import (
	"math"
	"path/filepath"
	"strings"
	"testing"
)

// This file tests the comparison with a release. It needs no git history.

func TestPricesAreNewerThanTheLastRelease(t *testing.T) {
	last := release().Version
	for version := range prices {
		if version != last {
			t.Errorf("%s is not the last release: delete its prices", version)
		}
	}
	for _, p := range prices[last] {
		checkStatement(t, p.statement)
		if !isNarrow(p) {
			t.Errorf("the price %q needs a ceiling with a factor from 1 to 3, and at most 20 points for a share", p.statement)
		}
		checkKnobs(t, p)
	}
}

func isNarrow(p allowance) bool {
	if strings.HasPrefix(p.measure.name, "%") && p.ceiling.slack > 20 {
		return false
	}
	return p.ceiling.factor >= 1 && p.ceiling.factor <= 3 && !math.IsInf(p.ceiling.slack, 0)
}

func TestOnlyTheLastReleaseHasPrices(t *testing.T) {
	defer func(listed map[string][]allowance) { prices = listed }(prices)
	last := release()
	prices = map[string][]allowance{last.Version: {{commands, "setnx", margin{factor: 2}, "a price"}}}
	for name, want := range map[string]int{last.Version: 1, "v" + last.Version: 1, last.Commit: 0, "HEAD": 0, "fix-1.2": 0} {
		if got := len(newStandard(name).allowances); got != want {
			t.Errorf("%s: got %d prices, want %d", name, got, want)
		}
	}
}

func TestAimedScenariosCompareSums(t *testing.T) {
	for _, text := range aimedScenarios() {
		mustParse(t, text)
	}
	for name, test := range map[string]struct {
		worse func(number uint64) bool
		want  string
	}{
		"every second run": {func(n uint64) bool { return n%2 == 1 }, "1 aimed scenarios: 1 with a finding"},
		"unconfirmed":      {func(n uint64) bool { return n <= votingPairs }, "1 aimed scenarios: 0 with a finding"},
	} {
		std := newStandard("HEAD")
		j := judgeOfCommands(std, func(o order) int {
			if test.worse(o.Seed) {
				return 200
			}
			return 100
		})
		var out strings.Builder
		r := newReport(&out, std)
		r.addAimed(j.examineAimed(mustParse(t, "workers=8")))
		r.summarize()
		if !strings.Contains(out.String(), test.want) {
			t.Errorf("%s: got %q, want %q", name, &out, test.want)
		}
	}
}

// Every second run of the working tree sends 100 commands, so the mean is halfway between that and the given figure.
func TestNoisyFigureTakesMorePairs(t *testing.T) {
	for name, test := range map[string]struct {
		early, late int // the commands of the other runs, up to the end of the first confirming pairs and afterwards
		fails       bool
		pairs       int
	}{
		"unlucky start": {early: 340, late: 260, fails: false, pairs: mostPairs},
		"lucky start":   {early: 260, late: 340, fails: true, pairs: mostPairs},
		"clear start":   {early: 190, late: 1000, fails: false, pairs: confirmingPairs},
	} {
		std := newStandard("1.2.3")
		std.allowances = []allowance{{commands, "setnx", margin{factor: 2}, "a price"}}
		j := judgeOfCommands(std, func(o order) int {
			switch {
			case o.Seed%2 == 0:
				return 100
			case o.Seed <= votingPairs+confirmingPairs:
				return test.early
			}
			return test.late
		})
		found := j.examineAimed(mustParse(t, "setnx=yes"))
		if len(found) != 1 || (j.cover(found[0]) == nil) != test.fails {
			t.Errorf("%s: got %v, want one finding that fails the run: %v", name, found, test.fails)
		}
		if got := len(j.known) - 1 - votingPairs; got != test.pairs {
			t.Errorf("%s: got %d confirming pairs, want %d", name, got, test.pairs)
		}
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
		std := newStandard("1.2.3")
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
	std := newStandard("1.2.3")
	std.program = program
	j := newJudge(t, 1, std)
	sum := j.sum(mustParse(t, "api=Do holders=10 close=yes requests=10"), 0, 2)
	for _, c := range []counts{sum.theirs, sum.ours} {
		if c.Kept != 20 || c.Calls[closeCall].Succeeded.N != 2 || c.Length != sum.theirs.Length { // redsync would have no Close
			t.Errorf("got %+v, want 20 kept locks and 2 calls of Close in %v", c, sum.theirs.Length)
		}
	}
}
