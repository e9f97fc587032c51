package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	all := len(allRows()) + len(deadlineRows())
	for args, want := range map[string]struct {
		situations int
		full       bool
	}{
		"-v":                               {all, true},
		"-once":                            {all, false},
		"-for 1s":                          {all, false},
		"-load":                            {len(deadlineRows()) + 1, true},
		"-load -only permits":              {4, false},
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

func TestWriteReplacesOnlyTheSummaries(t *testing.T) {
	plain := []row{{situation: sixRow, runs: []run{runWithFailures(5)}}}
	rows := append(slices.Clone(plain), row{situation: deadlineRows()[2], runs: []run{runWithFailures(5)}})
	around := func(load, parity string) string {
		return "before\n<!-- load begins -->\n" + load + "\n<!-- load ends -->\n<!-- parity begins -->\n" + parity + "\n<!-- parity ends -->\nafter\n"
	}
	for _, c := range []struct {
		loadOnly  bool
		old, want string
		pages     []string
	}{
		{false, around("old", "old"), around(loadSummary(rows), summary(plain)), []string{"load.md", "parity.md"}},
		{true, around("old", "old"), around(loadSummary(rows), "old"), []string{"load.md"}},
		{false, "no markers", "no markers", []string{"load.md"}},
	} {
		docs := t.TempDir()
		guide := filepath.Join(docs, "from-redsync.md")
		if err := errors.Join(os.Mkdir(filepath.Join(docs, "bench"), 0o755), os.WriteFile(guide, []byte(c.old), 0o644)); err != nil {
			t.Fatal(err)
		}
		err := write(settings{docs: docs, loadOnly: c.loadOnly}, rows, time.Minute)
		if got, _ := os.ReadFile(guide); string(got) != c.want || (err != nil) != (c.old == c.want) {
			t.Errorf("got %v and\n%s\nwant\n%s", err, got, c.want)
		}
		for _, name := range []string{"load.md", "parity.md"} {
			page, _ := os.ReadFile(filepath.Join(docs, "bench", name))
			if got, want := slices.Contains(lines(string(page)), "## Method"), slices.Contains(c.pages, name); got != want {
				t.Errorf("load only %t: %s written: got %t, want %t", c.loadOnly, name, got, want)
			}
		}
	}
}
