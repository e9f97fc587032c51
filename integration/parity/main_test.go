package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for args, want := range map[string]struct {
		situations int
		full       bool
	}{
		"-v":                               {len(allRows()), true},
		"-once":                            {len(allRows()), false},
		"-for 1s":                          {len(allRows()), false},
		"-only handoffs":                   {2, false},
		"cluster/all/saturated/none":       {len(clients) - 1, false},
		"acl,cluster/hooked/all/crash":     {2 * len(allLoads), false},
		"acl/hooked/free-names/long-stall": {1, false},
		"all/hooked/handoffs/moving-slot":  {1, false},
	} {
		s, err := parse(strings.Fields(args), io.Discard)
		if err != nil || len(s.situations) != want.situations || s.full != want.full {
			t.Errorf("%s: got %d situations, full %t, %v, want %+v", args, len(s.situations), s.full, err, want)
		}
	}
	for _, args := range []string{"-only nothing", "-only (", "-for -1s", "cluster", "cluster/redigo/saturated/none", "cloud/redigo/saturated/none"} {
		var printed strings.Builder
		if _, err := parse(strings.Fields(args), &printed); err == nil || printed.Len() == 0 {
			t.Errorf("%s: got %v and printed %q, want an error and its reason", args, err, &printed)
		}
	}
}

func TestWriteReplacesOnlyTheSummary(t *testing.T) {
	docs := t.TempDir()
	guide := filepath.Join(docs, "from-redsync.md")
	if err := os.Mkdir(filepath.Join(docs, "bench"), 0o755); err != nil {
		t.Fatal(err)
	}
	rows := []row{{situation: sixRow, runs: []run{runWithFailures(5)}}}
	around := func(middle string) string {
		return "before\n" + summaryBegins + "\n" + middle + "\n" + summaryEnds + "\nafter\n"
	}
	for old, want := range map[string]string{around("old"): around(summary(rows)), "no markers": "no markers"} {
		if err := os.WriteFile(guide, []byte(old), 0o644); err != nil {
			t.Fatal(err)
		}
		err := write(docs, rows, time.Minute)
		if got, _ := os.ReadFile(guide); string(got) != want || (err != nil) != (old == want) {
			t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
		}
	}
	if page, err := os.ReadFile(filepath.Join(docs, "bench", "parity.md")); !slices.Contains(lines(string(page)), "## Method") {
		t.Errorf("got %v and a page without the method:\n%s", err, page)
	}
}
