//go:build unix

package main

import (
	"os"
	"strings"
	"testing"
)

func TestSharedUsage(t *testing.T) {
	server := useServer(t)
	for args, want := range map[string]string{
		"-xs --permits 2 job":             "--shared cannot be combined with --permits 2",
		"-sx --permits 2 job":             "--exclusive cannot be combined with --permits 2",
		"-s --min-hold 1m job":            "--shared cannot be combined with --min-hold 60",
		"-s job}":                         "--shared does not support this name",
		"-s " + strings.Repeat("n", 1025): "--shared does not support this name",
	} {
		if got := outputOf(t, statusUsage, strings.Fields("run "+args+" true")...); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
	if n := server.TotalConnectionCount(); n != 0 {
		t.Errorf("got %d connections, want none", n)
	}
}

// A reader holds the lock, so only another reader succeeds.
func TestLastModeApplies(t *testing.T) {
	setReaders(useServer(t), "web-1/1")
	for args, want := range map[string]int{
		"-s job": 0, "-xs job": 0, "-sxs job": 0, "-e job --shared": 0, "-s --exclusive=false job": 0,
		"job": 1, "-sx job": 1, "-xsx job": 1, "-se job": 1, "--shared job --exclusive": 1,
	} {
		outputOf(t, want, strings.Fields("run -n "+args+" true")...)
	}
}

func TestTerminalShowsReaders(t *testing.T) {
	server := newServer(t)
	setReaders(server, "web-1/1", "web-1/2", "web-1/3")
	writer := startTerminal(t, server, os.Args[0], "run", "job", "true")
	writer.waitFor(`waiting for job: held by 3 readers for at least \d+s; first in the queue`)
	reader := startTerminal(t, server, os.Args[0], "run", "-s", "job", "echo", "joined")
	reader.waitFor(`held by 3 readers for at least \d+s; number 2 in the queue, behind a writer`)
	writer.typeText(ctrlC)
	reader.waitFor("joined")
}

func TestTerminalShowsOuterReader(t *testing.T) {
	server := newServer(t)
	setReaders(server, "web-1/1")
	t.Setenv("REDLATCH_VALUE", readerOf("web-1/1"))
	for _, mode := range []string{"-x", "-s"} { // the reader waits behind the writer
		s := startTerminal(t, server, os.Args[0], "run", mode, "job", "true")
		s.waitFor("locks are not reentrant")
		s.waitFor("in the queue")
	}
}
