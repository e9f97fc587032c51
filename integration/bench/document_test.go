package main

import (
	"cmp"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/report"
	"github.com/redlatch/redlatch/integration/internal/rig/peer"
)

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

func TestHeadlinesCoverAllFreeLocks(t *testing.T) {
	r := rates(map[peer.Peer]float64{guarded: 700, oursPiped: 600, oursOnRedigo: 1000, redsyncOnRedigo: 2000, batching: 3000})
	r[ratioKey(names640.title, ours, redsync)] = []float64{0.9}
	r[ratioKey(oneName.title, ours, redsync)] = []float64{9} // this lock is not free
	for _, want := range []string{"**0.50 to 1.00 times**", "0.90 to 1.00 on plain", ", 0.60 on `Auto", "and 0.70 with fencing", "**0.50 to 3.00**"} {
		if text := headlines(r); !strings.Contains(text, want) {
			t.Errorf("the headlines lack %q:\n%s", want, text)
		}
	}
}

func TestRenderUsesTheSavedFigures(t *testing.T) {
	s := settings{out: t.TempDir(), data: filepath.Join(t.TempDir(), "bin", "bench.gob")}
	if err := render(s); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want a missing file", err)
	}
	r := rates(map[peer.Peer]float64{ours: 1234})
	r.Add(readCommands, 2)
	r.Add("crowd commands 3000", 4)
	r.Add("a ratio", math.Inf(1))
	if err := errors.Join(record{"the machine", r}.save(s.data), render(s)); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(s.out, "results.md"))
	for _, want := range []string{document(r, "the machine"), readersTable(r), crowdsPart(r)} {
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("got %v and\n%s\nwant a page with\n%s", err, got, want)
		}
	}
}
