package main

import (
	"errors"
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/lab/bench/internal/worker"
	"github.com/redlatch/redlatch/integration/lab/internal/process"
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
	for _, args := range [][]string{{"-only", "nothing"}, {"quick"}, {"-unknown"}, {"-render"}, {"-render", "-out", "docs", "-quick"}} {
		var printed strings.Builder
		if _, err := parse(args, &printed); err == nil || printed.Len() == 0 {
			t.Errorf("%q: got %v and printed %q, want an error and its reason", args, err, &printed)
		}
	}
	var help strings.Builder
	if _, err := parse([]string{"--help"}, &help); !errors.Is(err, flag.ErrHelp) || !strings.Contains(help.String(), "waiting") {
		t.Errorf("got %v, want the help with all sections:\n%s", err, &help)
	}
}
