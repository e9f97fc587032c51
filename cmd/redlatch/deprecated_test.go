//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
)

// oldValue has the form of the values that the command of release 0.1.0 writes.
const oldValue = "web-1/4711/4KSUEMWQ2ABCDEFGHIJKLMNOPQ"

// outputOf runs redlatch, checks its exit status, and returns its standard output and error.
func outputOf(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := execute(t.Context(), args, &out, &out); got != want {
		t.Errorf("%q: got status %d and %q, want %d", args, got, &out, want)
	}
	return out.String()
}

// useServer starts a server for the commands of the test.
func useServer(t *testing.T) *miniredis.Miniredis {
	server := miniredis.RunT(t)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	return server
}

func TestCopy(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "redlatch")
	if err := os.WriteFile(file, []byte("an earlier copy"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := outputOf(t, 0, "copy", file); got != "" {
		t.Errorf("got %q, want no output", got)
	}
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o755 {
		t.Fatalf("got %v, %v, want the mode 0755", info, err)
	}
	if out, err := exec.Command(file, "copy", file).CombinedOutput(); err != nil {
		t.Errorf("the copy cannot replace itself: %v: %s", err, out)
	}
	outputOf(t, statusUsage, "copy")
	outputOf(t, statusFailure, "copy", filepath.Join(dir, "missing", "redlatch"))
	outputOf(t, statusFailure, "copy", dir+"/")
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("got %v, %v, want only the copy", left, err)
	}
}

func TestCopyIsHidden(t *testing.T) {
	dir := t.TempDir()
	outputOf(t, 0, "manual", dir)
	manual, err := os.ReadFile(filepath.Join(dir, "redlatch.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{string(manual), outputOf(t, 0, "--help"), outputOf(t, 0, "__complete", "c")} {
		if strings.Contains(text, "copy") || !strings.Contains(text, "check") {
			t.Errorf("got\n%s\nwant check, but not copy", text)
		}
	}
}

func TestReservedNames(t *testing.T) {
	server := useServer(t)
	for _, name := range []string{"a:redlatch:{a}:fence", "{a}:redlatch:queue", "{redlatch}:job"} {
		server.Set(name, "1798194191690330") // a counter of fencing tokens
		outputOf(t, statusUsage, "break", "--yes", "--now", name)
		if got := outputOf(t, 9, "run", "-n", "-E", "9", name, "true"); !strings.Contains(got, "warning") {
			t.Errorf("%s: got %q, want a warning", name, got)
		}
		for _, value := range []string{oldValue, "web-1/4711/Pf2iQm3kUuOe1mYxZ5xGwA4="} {
			server.Set(name, value)
			if outputOf(t, 0, "break", "--yes", "--now", name); server.Exists(name) {
				t.Errorf("%s: the lock of %s was not released", name, value)
			}
		}
	}
	for _, name := range []string{"{redlatch}:guard", "{redlatch}:node", "{redlatch}:configurations"} {
		outputOf(t, statusUsage, "run", name, "true")
		outputOf(t, statusUsage, "break", "--yes", name)
	}
}

func TestOldHolder(t *testing.T) {
	useServer(t).Set("job", oldValue)
	const holder = "web-1, process 4711 (4KSUEMWQ...)"
	got := outputOf(t, 0, "break", "--yes", "--now", "job")
	if !strings.Contains(got, "held by "+holder) || !strings.Contains(got, "was "+holder) {
		t.Errorf("got %q, want the holder %s before and after the release", got, holder)
	}
}

func TestLineInJSON(t *testing.T) {
	useServer(t).ZAdd("busy:redlatch:{busy}:queue", 1, " waiter")
	for _, command := range []string{"status", "break"} {
		for waiting, name := range []string{"idle", "busy"} {
			var got struct{ Line, Queue []status.Waiter }
			err := json.Unmarshal([]byte(outputOf(t, 0, command, "--json", name)), &got)
			if err != nil || got.Line == nil || len(got.Line) != waiting || !slices.Equal(got.Line, got.Queue) {
				t.Errorf("%s %s: got %+v, %v, want %d waiters in both arrays", command, name, got, err, waiting)
			}
		}
	}
}

func TestIntegerForms(t *testing.T) {
	for text, want := range map[string]int{"0x10": 16, "0o17": 15, "1_0": 10, "010": 10, "09": 9, "0x100": 0} {
		var got int
		if err := (&integer{&got, 0, 255}).Set(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%s: got %d, %v, want %d", text, got, err, want)
		}
	}
}
