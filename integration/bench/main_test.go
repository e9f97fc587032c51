package main

import (
	"cmp"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/bench/internal/peer"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

func TestMain(m *testing.M) {
	process.ServeIfWorker(new(worker.Worker))
	os.Exit(m.Run())
}

func TestParse(t *testing.T) {
	s, err := parse([]string{"-quick", "-only", "throughput,busy"}, io.Discard)
	if err != nil || !s.quick || len(s.only) != 2 {
		t.Errorf("got %+v, %v, want quick and two sections", s, err)
	}
	for _, args := range [][]string{{"-only", "nothing"}, {"quick"}, {"-unknown"}} {
		var printed strings.Builder
		if _, err := parse(args, &printed); err == nil || printed.Len() == 0 {
			t.Errorf("%q: got %v and printed %q, want an error and its reason", args, err, &printed)
		}
	}
	var help strings.Builder
	if _, err := parse([]string{"--help"}, &help); !errors.Is(err, flag.ErrHelp) || !strings.Contains(help.String(), "waiters") {
		t.Errorf("got %v, want the help with all sections:\n%s", err, &help)
	}
}

// rates returns results in which each peer under each load has the given throughput, or else a throughput of 1,000.
func rates(of map[peer.Peer]float64) report.Results {
	b := &bench{results: make(report.Results)}
	for _, l := range loads {
		s := make(samples)
		for _, name := range l.peers {
			s.add(name, cmp.Or(of[name], 1000))
		}
		b.record(l.title, s)
	}
	return b.results
}

func TestRatiosAreTakenWithinARound(t *testing.T) {
	b := &bench{results: make(report.Results)}
	b.record("rate", samples{ours: {2, 40, 6}, redsync: {1, 20, 60}})
	b.record("commands", samples{ours: {0}, redsync: {0}})
	for figure, want := range map[string]float64{
		key("rate", ours): 6, key("rate", redsync): 20, ratioKey("rate", ours, redsync): 2, ratioKey("commands", ours, redsync): 1,
	} {
		if got := b.results.Median(figure); got != want {
			t.Errorf("%s: got %v, want %v", figure, got, want)
		}
	}
}

func TestDocumentContainsMeasuredFigures(t *testing.T) {
	text := document(rates(map[peer.Peer]float64{ours: 1234, redsyncPiped: 2468, rawRueidis: 9000}), "the machine")
	for _, want := range []string{"the machine", "1,234", "1.23", "0.50", label(redsyncPiped, redsyncPiped), "### " + onCluster.title} {
		if !strings.Contains(text, want) {
			t.Errorf("the document lacks %q:\n%s", want, text)
		}
	}
	for _, unwanted := range []string{"## Contention", label(rawRueidis, rawRueidis), "goal", "target", "´"} {
		if strings.Contains(text, unwanted) {
			t.Errorf("the document contains %q:\n%s", unwanted, text)
		}
	}
}

func TestLossesFollowTheFigures(t *testing.T) {
	if text := losses(rates(nil)); strings.Contains(text, "|") {
		t.Errorf("all libraries are equally fast, but the text lists losses:\n%s", text)
	}
	text := losses(rates(map[peer.Peer]float64{guarded: 800}))
	if !strings.Contains(text, usesScript) || !strings.Contains(text, "10 to 50 %") || strings.Count(text, "](#") != 1 {
		t.Errorf("got\n%s\nwant only the loss with the restart guard", text)
	}
	for own, loses := range map[float64]bool{1: false, 30: true} { // a shorter time is better
		b := &bench{results: make(report.Results)}
		b.record(crashDuel.figure, samples{oursOnRedigo: {own}, redsyncOnRedigo: {50}, redislock: {10}, rueidislock: {20}})
		if text := losses(b.results); strings.Contains(text, string(redislock)+" |") != loses {
			t.Errorf("redlatch takes %v, and the best peer 10: got\n%s", own, text)
		}
	}
}

func TestRewriteReadme(t *testing.T) {
	old, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	path, r := filepath.Join(t.TempDir(), "README.md"), rates(map[peer.Peer]float64{ours: 7770})
	if err := errors.Join(os.WriteFile(path, old, 0o644), rewriteReadme(path, r)); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, after, _ := strings.Cut(string(text), headlines(r))
	if !strings.Contains(string(text), "7.77") || !strings.HasPrefix(string(old), before) || !strings.HasSuffix(string(old), after) ||
		strings.Count(string(text), "\n") != strings.Count(string(old), "\n") {
		t.Errorf("got\n%s\nwant the README with three new lines in place of the old figures", text)
	}
	if err := os.WriteFile(path, []byte("no figures\n\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := rewriteReadme(path, r); err == nil {
		t.Error("got nil for a file without headline figures, want an error")
	}
}

func TestRewriteCrowds(t *testing.T) {
	old, err := os.ReadFile("../../docs/bench/results.md")
	if err != nil {
		t.Fatal(err)
	}
	before, after, _ := strings.Cut(string(old), afterCrowds)
	before, _, _ = strings.Cut(before, crowdsHeading)
	path := filepath.Join(t.TempDir(), "results.md")
	if err := os.WriteFile(path, []byte(before+afterCrowds+after), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, commands := range []float64{850, 4} { // the first run adds the part, and the second replaces it
		r := report.Results{"crowd commands 3000": {commands}}
		err := rewriteCrowds(path, r)
		if got, _ := os.ReadFile(path); err != nil || string(got) != before+crowdsPart(r)+"\n"+afterCrowds+after {
			t.Errorf("got %v and\n%s\nwant the old page with one new part", err, got)
		}
		if text := document(r, ""); !strings.Contains(text, crowdsPart(r)) {
			t.Errorf("a full run writes another part:\n%s", text)
		}
	}
}
