package search

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// This file tests the search itself.

func TestExcusesNameTheirStatementsAndKnobs(t *testing.T) {
	for _, e := range excuses {
		checkStatement(t, e.statement)
		checkKnobs(t, e.allowance)
	}
}

// checkStatement fails the test unless the page of rare limits contains the statement, which can span lines there.
func checkStatement(t *testing.T, statement string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(repository, "integration/lab/limits.md"))
	must(t, err)
	text := strings.Join(strings.Fields(string(page)), " ")
	if statement == "" || !strings.Contains(text, statement) {
		t.Errorf("integration/lab/limits.md does not state %q", statement)
	}
}

func checkKnobs(t *testing.T, a allowance) {
	if a.measure == secondHolders || (scenario{}).hasAll(a.knobs) {
		t.Errorf("%q covers a second holder, or the plainest scenario", a.statement)
	}
	for knob := range strings.FieldsSeq(strings.ReplaceAll(a.knobs, "|", " ")) {
		if !occurs(knob) {
			t.Errorf("no seed has the knob %q of %q", knob, a.statement)
		}
	}
}

func occurs(knob string) bool {
	for seed := range uint64(1000) {
		if generate(seed, "").has(knob) {
			return true
		}
	}
	return false
}

func TestPrintedScenariosCanBeRepeated(t *testing.T) {
	for seed := range uint64(200) {
		want := generate(seed, "")
		if got := mustParse(t, want.String()); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	for _, text := range []string{"colour=red", "servers", "servers=0", "rtt=fast", "rtt=-1s", "names=two", "setnx=true", "api=Do tries=3"} {
		if _, err := parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestSeedsDrawTheKnobsOfTheGrid(t *testing.T) {
	for _, knob := range []string{"client=go-redis-8", "client=rueidis", "drop=connections", "drop=leader", "warm"} {
		if !occurs(knob) {
			t.Errorf("no seed has the knob %q", knob)
		}
	}
}

func TestEachSeedHasTheGivenKnobs(t *testing.T) {
	for seed := range uint64(200) {
		if s := generate(seed, "tries=3 servers=1"); !s.hasAll("tries=3 servers=") {
			t.Errorf("seed %d: got %v", seed, s)
		}
	}
}

func TestSecondHolderIsFoundAndShrunk(t *testing.T) {
	// With WithShufflePools, the mutexes of this library do not exclude each other.
	faulty := func(s *setup, clients []client) process {
		sound := withRedsync(s, clients)
		return process{newMutex: func(name, value string, generate generator) mutex {
			if s.shuffle {
				unique, _ := generate()
				name += unique
			}
			return sound.newMutex(name, value, generate)
		}}
	}
	s := mustParse(t, "expiry=1s shuffle=yes valid=yes hold=1h names=one workers=3 requests=4")
	j := newJudge(t, 1, newStandard("redsync"))
	j.ours = playerWith(t, faulty)
	found := j.examine(s)
	want := "shuffle=yes names=one workers=3"
	if len(found) != 1 || found[0].Measure != secondHolders.name || found[0].Scenario.String() != want {
		t.Errorf("got %v, want second holders with %s", found, want)
	}
}

// judgeOfCommands returns a judge whose standard sends 100 commands, and whose working tree sends the given number.
func judgeOfCommands(std *standard, ours func(order) int) *judge {
	sending := func(commands int) counts {
		c := counts{Runs: 1, Commands: commands}
		c.Calls[lockCall].Succeeded.N = 100
		return c
	}
	return &judge{
		standard: std,
		theirs:   func(order) counts { return sending(100) },
		ours:     func(o order) counts { return sending(ours(o)) },
		known:    map[string]pair{},
	}
}

func TestJudge(t *testing.T) {
	for name, test := range map[string]struct {
		worse func(s scenario, number uint64) bool
		want  string
	}{
		"four of five":  {func(s scenario, n uint64) bool { return s.has("setnx") && n != 2 }, "setnx=yes"},
		"three of five": {func(_ scenario, n uint64) bool { return n != 2 && n != 4 }, ""},
		"unconfirmed":   {func(_ scenario, n uint64) bool { return n <= votingPairs }, ""},
		"lucky step":    {func(s scenario, n uint64) bool { return s.has("setnx") || n <= votingPairs }, "setnx=yes"},
		"no new excuse": {func(s scenario, _ uint64) bool { return s.has("nochannels") }, "delay=2s nochannels=yes"},
	} {
		j := judgeOfCommands(newStandard("redsync"), func(o order) int {
			if test.worse(o.Scenario, o.Seed) {
				return 1000
			}
			return 100
		})
		got := ""
		for _, f := range j.examine(mustParse(t, "delay=2s setnx=yes nochannels=yes workers=8")) {
			got += f.Scenario.String()
		}
		if got != test.want {
			t.Errorf("%s: got the finding %q, want %q", name, got, test.want)
		}
	}
}

func TestExcusesCoverNoOtherKindOfProgram(t *testing.T) {
	for _, test := range []struct {
		knob                 string
		inVote, inConfirming string // the knobs that the loss needs
		excused              bool
	}{
		{"api=Do", "", "", false},
		{"client=redigo", "client", "client", false},
		{"client=redigo", "client", "", true},
	} {
		j := judgeOfCommands(newStandard("redsync"), func(o order) int {
			needed := test.inVote
			if o.Seed > votingPairs {
				needed = test.inConfirming
			}
			if o.Scenario.hasAll("nochannels " + needed) {
				return 1000
			}
			return 100
		})
		found := j.examine(mustParse(t, "nochannels=yes workers=8 "+test.knob))
		if len(found) != 1 || (j.cover(found[0]) != nil) != test.excused {
			t.Errorf("%+v: got %v", test, found)
		}
	}
}

func TestOpenFindingLeavesOutOnlyItsMeasures(t *testing.T) {
	for open, want := range map[*measure]int{commands: 0, dials: 1} {
		std := newStandard("redsync")
		std.leaveOut([]*measure{open})
		j := judgeOfCommands(std, func(order) int { return 1000 })
		if found := j.examine(mustParse(t, "workers=8")); len(found) != want {
			t.Errorf("without %s: got %v, want %d findings", open.name, found, want)
		}
	}
}

func TestReportCountsExcuses(t *testing.T) {
	var out strings.Builder
	r := newReport(&out, newStandard("redsync"))
	r.add(nil)
	r.add([]finding{{Seed: 2, Scenario: scenario{"nochannels": "yes"}, Measure: commands.name}})
	r.add([]finding{{Seed: 3, Scenario: scenario{"nochannels": "yes"}, Measure: finished.name}})
	r.addUnfinished(4, "")
	r.addOpen(5, "a loss", "")
	r.listAllowances()
	r.summarize()
	for _, want := range []string{
		"seed 3: the drop-in is worse than redsync",
		"make search JUDGES=redsync SCENARIO='nochannels=yes' ARGS='-from 3'",
		noChannels + "\n     1 33.33 %",
		"3 seeds against redsync: 1 with stated losses only, 1 with a finding",
		"1 UNFINISHED",
		"seed 5: a loss",
		"1 OPEN",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
}
