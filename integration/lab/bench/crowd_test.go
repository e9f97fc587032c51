package main

import (
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/report"
)

func TestPageShowsACrowdEvenWithoutTurns(t *testing.T) {
	r := make(report.Results)
	if got := crowdTable(r); got != "" {
		t.Errorf("got %q, want nothing without figures", got)
	}
	crowdSize(100).record(r, worker.CrowdResult{Took: 2 * time.Second, Queued: 100, Turns: 800, Commands: 9600})
	crowdSize(1000).record(r, worker.CrowdResult{Took: 2 * time.Second, Queued: 950, Commands: 9000, Failed: 7})
	p := page(record{Results: r})
	got := p.Findings() + report.Table(p.Data)
	for _, want := range []string{
		"| 100 | 100 | 400/s | 12 | 0 |\n| 1,000 | 950 | 0/s | no turn | 7 |",
		"| turns, 100 waiting Lockers |  |  | 1/s | 1 | 400 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}
