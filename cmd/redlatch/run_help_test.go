//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunHelpIsShort(t *testing.T) {
	for _, args := range []string{"run --help", "run -h", "run report --help"} {
		help := outputOf(t, 0, strings.Fields(args)...)
		if got := strings.Count(help, "\n"); got > 80 {
			t.Errorf("%s: got %d lines, want at most 80", args, got)
		}
		if got := strings.Count(help, "\n  redlatch run "); got != 4 {
			t.Errorf("%s: got %d command lines, want the usage and three examples", args, got)
		}
		wantPassages(t, help, newRun().Use, newRun().Flags().FlagUsages(), runStatuses)
		wantPassages(t, help, "docker exec", "KillMode=mixed", "man redlatch-run", "redlatch help run")
	}
}

// A user of go install has no manual pages.
func TestHelpRunShowsManual(t *testing.T) {
	help := outputOf(t, 0, "help", "run")
	wantPassages(t, help, strings.Split(runManual, "\n\n")...)
	wantPassages(t, help, runExamples, newRun().Flags().FlagUsages())
}

func TestManualPageOfRun(t *testing.T) {
	dir := t.TempDir()
	outputOf(t, 0, "manual", dir)
	source, err := os.ReadFile(filepath.Join(dir, "redlatch-run.1"))
	if err != nil {
		t.Fatal(err)
	}
	page := strings.NewReplacer(`\\`, `\`, `\&`, "").Replace(string(source))
	text := helpHeading.ReplaceAllString(runManual, "\n\n")
	wantPassages(t, page, strings.Split(text, "\n\n")...)
	wantPassages(t, page, runExamples, ".SS The terminal", ".SS Processes that redlatch cannot end", `--wait\fP=SECONDS`)
}

// wantPassages checks that text contains each passage, however its lines are broken or indented.
func wantPassages(t *testing.T, text string, passages ...string) {
	t.Helper()
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for _, passage := range passages {
		if !strings.Contains(words(text), words(passage)) {
			t.Errorf("got a text without this passage:\n%s", passage)
		}
	}
}
