package search

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// This file tests the search itself.

func TestExcusesNameTheirRowsAndKnobs(t *testing.T) {
	guide, err := os.ReadFile("../../docs/from-redsync.md")
	if err != nil {
		t.Fatal(err)
	}
	_, differences, _ := strings.Cut(string(guide), "\n## Differences\n")
	for _, e := range excuses {
		if !strings.Contains(differences, "\n| "+e.row+" |") {
			t.Errorf("the guide has no row %q", e.row)
		}
		if e.measure == secondHolders || (scenario{}).hasAll(e.knobs) {
			t.Errorf("an excuse for %q covers a second holder, or the plainest scenario", e.row)
		}
		for knob := range strings.FieldsSeq(strings.ReplaceAll(e.knobs, "|", " ")) {
			if !occurs(knob) {
				t.Errorf("no seed has the knob %q of an excuse", knob)
			}
		}
	}
}

func occurs(knob string) bool {
	for seed := range uint64(1000) {
		if generate(seed).has(knob) {
			return true
		}
	}
	return false
}

func TestPrintedScenariosCanBeRepeated(t *testing.T) {
	for seed := range uint64(200) {
		want := generate(seed)
		if got := mustParse(t, want.String()); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	for _, text := range []string{"colour=red", "servers", "servers=0", "rtt=fast", "rtt=-1s", "names=two", "setnx=true"} {
		if _, err := parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestSecondHolderIsFoundAndShrunk(t *testing.T) {
	// With WithShufflePools, the mutexes of this library do not exclude each other.
	faulty := func(s *setup, clients []*redis.Client) newMutex {
		sound := withRedsync(s, clients)
		return func(name, value string, generate generator) mutex {
			if s.shuffle {
				unique, _ := generate()
				name += unique
			}
			return sound(name, value, generate)
		}
	}
	s := mustParse(t, "expiry=1s shuffle=yes valid=yes hold=1h names=one workers=3 requests=4")
	found := newJudge(t, 1, faulty).examine(s)
	want := "shuffle=yes names=one workers=3"
	if len(found) != 1 || found[0].Measure != secondHolders.name || found[0].Scenario.String() != want {
		t.Errorf("got %v, want second holders with %s", found, want)
	}
}

// judgeOfCommands returns a judge in whose pairs the drop-in sends too many commands if the given function says so.
func judgeOfCommands(worse func(s scenario, number uint64) bool) *judge {
	return &judge{known: map[string]pair{}, play: func(s scenario, number uint64) pair {
		c := counts{runs: 1, commands: 100}
		c.calls[lockCall].succeeded.n = 100
		p := pair{c, c}
		if worse(s, number) {
			p.ours.commands = 1000
		}
		return p
	}}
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
		got := ""
		for _, f := range judgeOfCommands(test.worse).examine(mustParse(t, "delay=2s setnx=yes nochannels=yes workers=8")) {
			got += f.Scenario.String()
		}
		if got != test.want {
			t.Errorf("%s: got the finding %q, want %q", name, got, test.want)
		}
	}
}

func TestReportCountsExcuses(t *testing.T) {
	var out strings.Builder
	r := newReport(&out)
	r.add(nil)
	r.add([]finding{{Seed: 2, Scenario: scenario{"nochannels": "yes"}, Measure: commands.name}})
	r.add([]finding{{Seed: 3, Scenario: scenario{"nochannels": "yes"}, Measure: finished.name}})
	r.summarize()
	for _, want := range []string{
		"make search SCENARIO='nochannels=yes' ARGS='-from 3'",
		noChannels + "\n     1 33.33 %",
		"3 seeds: 1 with excused findings only, 1 with a finding",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
}
