package main

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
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

func TestPageFollowsTheFigures(t *testing.T) {
	r := rates(map[peer.Peer]float64{ours: 1050, oursPiped: 600, redsyncOnRedigo: 2000, batching: 3000})
	p := page(record{Results: r})
	for _, want := range []string{
		"| 1,050/s | 1,000/s |",
		"protections | 0.50 to 1.05 |",
		"batching) | 0.50 to 3.00 |",
	} {
		if !strings.Contains(p.Findings(), want) {
			t.Errorf("the page lacks %q:\n%s", want, p.Findings())
		}
	}
	r[ratioKey(oneName.title, ours, redsync)] = []float64{9} // this lock is not free
	want := report.Headline{What: "locks per second without contention, range over clients and options", Redlatch: "0.50 to 1.05 ×", Redsync: "1 ×"}
	if got := readmeRows(r); !slices.Contains(got, want) {
		t.Errorf("got %v, want %v among them", got, want)
	}
}

func TestLossesFollowTheFigures(t *testing.T) {
	if got := losses(rates(map[peer.Peer]float64{rawRueidis: 9000})); got != nil {
		t.Errorf("got %v, want no loss among equally fast lock libraries", got)
	}
	if got := losses(rates(map[peer.Peer]float64{guarded: 800})); len(got) != 1 || !strings.Contains(got[0].Group, keepsRecords.name) || got[0].Factor != 1.25 {
		t.Errorf("got %v, want only the loss with the restart guard", got)
	}
	for _, c := range []struct {
		runs        []float64 // the best peer needs 10, and less is better
		lost, noise bool
	}{
		{[]float64{1, 1, 30}, false, true},
		{[]float64{1, 30, 30}, true, true},
		{[]float64{11, 30, 30}, true, false},
	} {
		b := &bench{results: make(report.Results)}
		for _, own := range c.runs {
			b.record(waitingMemory.figure, samples{oursOnRedigo: {own}, redsyncOnRedigo: {50}, rueidislock: {10}})
		}
		if loss, lost := waitingMemory.loss(b.results); lost != c.lost || loss.Noise != c.noise {
			t.Errorf("got %+v, %t, want %+v", loss, lost, c)
		}
	}
}

func TestPageShowsDistanceAndBurst(t *testing.T) {
	b := &bench{results: make(report.Results)}
	distantStreams[0].record(b, map[peer.Peer]outcome{ours: {inTime: 6}, redsync: {inTime: 10}})
	b.record(distantPermitsDuel.figure, samples{ours: {20}, redsync: {50}})
	b.record(peakLostDuel.figure, samples{ours: {3}, extending: {0}})
	b.record(peakGetsDuel.figure, samples{ours: {1}, extending: {2}})
	got := page(record{Results: b.results}).Findings()
	for _, want := range []string{
		"40 ms away | 0.60 |",
		"turns | 0.40 |",
		"loses 3 of 20 held locks (redsync: 0)",
		"1 % of the program's GETs fail (redsync: 2 %)",
		"| burst: held locks lost | 1 | 0 | 3 (redlatch) against 0 (",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}

func TestContentionRowsShowTheirLibraries(t *testing.T) {
	b := &bench{results: make(report.Results)}
	b.record(awayHandoffDuel.figure, samples{ours: {1.11e6}, dropIn: {1.22e6}, redsync: {110e6}, redislock: {77e6}, rueidislock: {2.16e6}})
	b.record(hotLockDuel.figure, samples{ours: {450}, dropIn: {420}, redsync: {300}, rueidislock: {430}})
	b.record(longestWaitDuel(64).figure, samples{ours: {1e8}, dropIn: {2e8}, redsync: {3e8}, redislock: {4e8}, rueidislock: {5e8}})
	p := page(record{Results: b.results})
	for _, want := range []string{"| 1.11 ms | 110 ms | 77 ms | 2.16 ms |", "1 ms away | 1.50 |", "420/s (redlatch's drop-in) against 430/s (rueidislock)"} {
		if !strings.Contains(p.Findings(), want) {
			t.Errorf("the page lacks %q:\n%s", want, p.Findings())
		}
	}
	var got []string
	for _, h := range slices.Concat(p.Readme[:1], p.Guide) {
		got = append(got, h.Redlatch+" | "+h.Redsync)
	}
	want := []string{"1.11 ms | 110 ms", "1.22 ms | 110 ms", "200 ms | 300 ms", "1.40 × | 1 ×"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPageShowsThreeServers(t *testing.T) {
	b := &bench{results: make(report.Results)}
	if got := threeServers(b.results); got != "" {
		t.Errorf("got %q, want nothing without figures", got)
	}
	for _, m := range moves {
		b.record(m.baseline(), samples{ours: {360}})
		b.record(m.duel().figure, samples{ours: {240}, redsync: {60}, failFast: {250}})
	}
	p := page(record{Results: b.results})
	got := p.Findings() + report.Table(p.Data)
	for _, want := range []string{
		"| free locks, 64 names, local | 360/s | 240/s | 60/s | 4.00 |",
		"| the same, redsync with `WithFailFast` | 360/s | 240/s | 250/s | 0.96 |",
		"10 ms away | 1 | 0 | 240/s (redlatch) against 250/s (redsync with `WithFailFast`) |",
		"| only the first of three servers, hot lock, 1 ms away | redlatch on go-redis |  | 1/s | 1 | 360 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}

func TestPageShowsAFailedServer(t *testing.T) {
	b := &bench{results: make(report.Results)}
	if got := failedServer(b.results); got != "" {
		t.Errorf("got %q, want nothing without figures", got)
	}
	for _, l := range loops {
		l.record(b, map[health]samples{
			healthy: {ours: {200}, redsync: {190}, failFast: {195}},
			dead:    {ours: {190}, redsync: {5}, failFast: {180}, tuned: {170}, longDelays: {160}},
			hung:    {ours: {150}, redsync: {0}, failFast: {170}, tuned: {140}, longDelays: {130}},
		})
	}
	p := page(record{Results: b.results})
	got := p.Findings() + report.Table(p.Data)
	for _, want := range []string{
		"| free lock, three healthy servers | 200/s |  | 190/s | 195/s | not measured | not measured |",
		"| hot lock, one dead server | 190/s | 0.95 | 5/s | 180/s | 170/s | 160/s |",
		"| single tries, one hung server | 150/s | 0.75 | 0/s | 170/s | 140/s | 130/s |",
		"| hot lock, one hung server | 1 | 0 | 150/s (redlatch) against 170/s (redsync with `WithFailFast`) |",
		"| hot lock, one hung server / three healthy servers | redlatch on go-redis |  | ratio | 1 | 0.75 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}

func TestReadmeShowsTheBestSettingBesideAHungServer(t *testing.T) {
	for _, winner := range []peer.Peer{redsync, failFast, tuned, longDelays} {
		b := &bench{results: make(report.Results)}
		b.record(freeLoop.duel(hung).figure, samples{ours: {340}, redsync: {0}, failFast: {350}, tuned: {330}, longDelays: {320}})
		hot := samples{ours: {210}, redsync: {1}, failFast: {2}, tuned: {3}, longDelays: {4}}
		hot[winner] = []float64{270}
		b.record(hotLoop.duel(hung).figure, hot)
		got := hungRow(b.results)
		if got.Redlatch != "340/s free, 210/s contended" || got.Redsync != "350/s free, 270/s contended" || !slices.Contains(readmeRows(b.results), got) {
			t.Errorf("%s: got %v, want 340 and 210 against 350 and 270 in the README", winner, got)
		}
	}
}

func TestDataHasEveryRun(t *testing.T) {
	b := &bench{results: report.Results{"new": {1, 2}, "round trip": {1670.2}}}
	b.record(p99Duel.figure, samples{ours: {3e6}, redsync: {2e6}})
	want := [][]string{
		{p99Duel.what, string(ours), "", "ns", "1", "3000000", "3000000", ""},
		{p99Duel.what, string(ours), string(redsync), "ratio", "1", "1.5", "1.5", "Not explained"},
		{p99Duel.what, string(redsync), "", "ns", "1", "2000000", "2000000", ""},
		{"new", "", "", "", "1", "1", "1.5", ""},
		{"new", "", "", "", "2", "2", "1.5", ""},
		{"PING, 1 ms away", "", "", "ns", "1", "1670", "1670", ""},
	}
	if got := data(b.results)[1:]; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The record of a full run survives a page that fails, and a later partial run.
func TestRenderUsesTheSavedFigures(t *testing.T) {
	dir := t.TempDir()
	s := settings{out: dir, data: filepath.Join(dir, "bench.gob"), hosts: report.Hosts{Readme: filepath.Join(dir, "README.md"), Guide: filepath.Join(dir, "guide.md")}}
	rec := record{Results: rates(map[peer.Peer]float64{ours: 7770})}
	rec.Results.Add(ratioKey(hotLockDuel.figure, dropIn, redsync), 8.88)
	if err := publish(io.Discard, s, rec); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("got %v, want a missing README", err)
	}
	if err := publish(io.Discard, settings{out: dir, data: s.data, only: []string{"weight"}}, record{}); err != nil {
		t.Fatal(err)
	}
	s.out = t.TempDir()
	for from, to := range map[string]string{"../../../README.md": s.hosts.Readme, "../../../docs/from-redsync.md": s.hosts.Guide} {
		text, err := os.ReadFile(from)
		if err := errors.Join(err, os.WriteFile(to, text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := render(io.Discard, s); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{filepath.Join(s.out, "results.md"): page(rec).Findings(), s.hosts.Readme: "7.77", s.hosts.Guide: "| 8.88 × |"} {
		if got, err := os.ReadFile(path); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("got %v and\n%s\nwant a file with\n%s", err, got, want)
		}
	}
}
