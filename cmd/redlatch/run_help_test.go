//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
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
	wantManualOfRun(t, outputOf(t, 0, "help", "run"), func(title string) string { return title + ":" })
}

func TestManualPageOfRun(t *testing.T) {
	if _, err := exec.LookPath("groff"); err != nil {
		t.Skip("groff is not installed")
	}
	dir := t.TempDir()
	outputOf(t, 0, "manual", dir)
	var warnings strings.Builder
	groff := exec.Command("groff", "-man", "-ww", "-Tutf8", "-P-cbou", filepath.Join(dir, "redlatch-run.1"))
	groff.Stderr = &warnings
	page, err := groff.Output()
	if err != nil || warnings.Len() > 0 {
		t.Fatalf("got %v and %q from groff, want no warnings", err, &warnings)
	}
	wantManualOfRun(t, string(page), strings.ToUpper)
}

func TestManualHasDateOfBuild(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("SOURCE_DATE_EPOCH", "86400")
	outputOf(t, 0, "manual", dir)
	page, err := os.ReadFile(filepath.Join(dir, "redlatch-run.1"))
	if err != nil {
		t.Fatal(err)
	}
	wantPassages(t, string(page), "1970-01-02")
	t.Setenv("SOURCE_DATE_EPOCH", "yesterday")
	wantPassages(t, outputOf(t, statusFailure, "manual", dir), "invalid SOURCE_DATE_EPOCH")
}

// wantManualOfRun checks that text contains the whole manual in 80 columns. The function heading formats a title.
func wantManualOfRun(t *testing.T, text string, heading func(title string) string) {
	t.Helper()
	manual := runManual
	for _, title := range []string{
		"The command", "Signals", "The terminal", "Processes that redlatch cannot end", "Waiting", "Expiry and loss",
		"Readers and permits", "Restarts and failovers", "Coming from flock", "Servers", "Exit status",
	} {
		if !strings.Contains(text, "\n"+heading(title)+"\n") {
			t.Errorf("got no heading %q", heading(title))
		}
		manual = strings.Replace(manual, title+":\n\n", "", 1)
	}
	wantPassages(t, text, strings.Split(manual, "\n\n")...)
	wantPassages(t, text, runExamples, newRun().Flags().FlagUsages(), `stty "$(stty -g </dev/tty)" </dev/tty;`)
	for line := range strings.SplitSeq(text, "\n") {
		if width := utf8.RuneCountInString(line); width > 80 {
			t.Errorf("got a line of %d columns, want at most 80: %s", width, line)
		}
	}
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
