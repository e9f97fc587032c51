package main

import (
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

func TestPageComparesEachNativeCallWithItsCounterpart(t *testing.T) {
	b := &bench{results: make(report.Results)}
	if got := nativeTable(b.results); got != "" {
		t.Errorf("got %q, want nothing without figures", got)
	}
	for _, l := range nativeLoads {
		s := samples{ours: {900}, unguarded: {980}, renewedMutex: {850}, onceJob: {400}, redsync: {1000}, redsyncJob: {800}}
		if l.roundTrip > 0 {
			s[ours] = []float64{1010}
		}
		b.record(l.figure(), s)
	}
	p := page(record{Results: b.results})
	got := p.Findings() + report.Table(p.Data)
	for _, want := range []string{
		"| `Do` | 0.90 | 0.90 | 1.01 |",
		"| `Do` with `WithRestartGuard(0)` | 0.98 | 0.98 | 0.98 |",
		"`Mutex` | 0.85 | 0.85 | 0.85 |",
		"| `Once` | 0.50 | 0.50 | 0.50 |",
		"| redlatch on go-redis | redsync on go-redis | ratio | 1 | 0.9 | 0.9 | Look at the server |",
		"| redlatch with WithRestartGuard(0) on go-redis | redsync on go-redis | ratio | 1 | 0.98 | 0.98 | Renewal |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}
