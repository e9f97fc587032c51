package main

import (
	"errors"
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/bench/internal/task"
	"github.com/redlatch/redlatch/integration/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/internal/process"
	"github.com/redlatch/redlatch/integration/internal/report"
)

func TestMain(m *testing.M) {
	process.ServeIfWorker(new(worker.Worker))
	os.Exit(m.Run())
}

func TestParse(t *testing.T) {
	s, err := parse([]string{"-quick", "-only", "names,busy"}, io.Discard)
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
	if _, err := parse([]string{"--help"}, &help); !errors.Is(err, flag.ErrHelp) || !strings.Contains(help.String(), "target 12") {
		t.Errorf("got %v, want the help with all sections:\n%s", err, &help)
	}
}

func TestDocumentContainsMeasuredFigures(t *testing.T) {
	r := make(report.Results)
	if text := document(r, ""); strings.Contains(text, "## Contention") {
		t.Errorf("the document has a section about contention, which was not measured:\n%s", text)
	}
	for _, target := range targets {
		r.Add(target.Figure, target.Goal)
	}
	r.Add("handoff 2 "+handoffPeers[0], 1e6)
	r.Add(task.All()[0].Name+" harm", 50)
	text := document(r, "the machine")
	for _, want := range []string{"the machine", "12 of 12 targets are met", "## Contention", "1 ms", "## What needs no lock", "50 %"} {
		if !strings.Contains(text, want) {
			t.Errorf("the document lacks %q:\n%s", want, text)
		}
	}
}

func TestPermitsRewriteOnlyTheirSection(t *testing.T) {
	const others = "# Measurements\n\nthe other figures\n"
	measured := func(value float64) report.Results {
		r := make(report.Results)
		for _, target := range permitsTargets {
			r.Add(target.Figure, value)
		}
		return r
	}
	first := withPermits(others, measured(77), true)
	if !strings.Contains(first, "77 %") || !strings.Contains(first, quickNote) {
		t.Errorf("the document lacks the figures of a quick run:\n%s", first)
	}
	r := measured(95)
	section := permitsText(r)
	if got := withPermits(first, r, false); got != others+section || !strings.HasSuffix(document(r, ""), section) {
		t.Errorf("got the document\n%s\nwant the other figures, and then\n%s", got, section)
	}
}
