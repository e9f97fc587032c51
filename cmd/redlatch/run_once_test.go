//go:build unix

package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
)

func TestOnceUsage(t *testing.T) {
	server := useServer(t)
	for args, want := range map[string]string{
		"--once 0":                "--once 0 is too short",
		"--once 999ms":            "--once 0.999 is too short",
		"--once 5m --min-hold 1m": "--once cannot be combined with --min-hold 60",
		"--once 5m --permits 2":   "--once cannot be combined with --permits 2",
		"--once 5m -s":            "--once cannot be combined with --shared",
	} {
		wantPassages(t, outputOf(t, statusUsage, strings.Fields("run job "+args+" true")...), want)
	}
	if n := server.TotalConnectionCount(); n != 0 {
		t.Errorf("got %d connections, want none", n)
	}
}

// The command exits with 3, so each other status shows that it has not run.
func TestOnceBesideAnotherHost(t *testing.T) {
	const holder = "web-1/42/ABCDEFGHIJKLMNOPQRSTUVQ="
	for _, test := range []struct {
		value, flags string
		status       int
		output       string
	}{
		{holder + "/retained", "", 1, ""},
		{holder + "/retained", "-E 0", 0, ""},
		{holder + "/retained", "-w 60 -E 7", 7, ""},
		{holder + "/retained", "-n --permits 1", 1, ""},
		{holder + "/retained", "-n -E 0", 0, ""},
		{holder + "/retained", "--once 1m", 1, "redlatch: warning: --once 300 has no effect, because --once 60 follows\n"},
		{holder, "-n", statusLost, ""},
		{holder, "-n -E 0", statusLost, ""},
		{holder, "-w 0.2 -E 0", statusLost, ""},
		{holder, "-w 0.2 -E 7", statusLost, ""},
	} {
		server := useServer(t)
		server.Set("job", test.value)
		server.SetTTL("job", 20*time.Second)
		args := append(strings.Fields("run --once 5m "+test.flags+" job -c"), "exit 3")
		if got := outputOf(t, test.status, args...); got != test.output {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestOnceSaysWhyItDoesNotStandBy(t *testing.T) {
	for value, want := range map[string]string{"done": "another program", owner.Abandoned(owner.NewBytes()): "two replicas have died"} {
		server := useServer(t)
		server.Set("job", value)
		server.SetTTL("job", time.Hour)
		wantPassages(t, outputOf(t, statusLost, "run", "--once", "5m", "-E", "0", "job", "-c", "exit 3"), want)
	}
}

// -E describes only a job that has succeeded in another run.
func TestOnceFailsDespiteConflictStatusZero(t *testing.T) {
	server := useServer(t)
	server.Close()
	outputOf(t, statusNoQuorum, "run", "--once", "5m", "-n", "-E", "0", "job", "true")
}

// A standby shows the holder and its own takeover. Ctrl-C then leaves the job to another host.
func TestTerminalShowsTakeover(t *testing.T) {
	server := newServer(t)
	server.Set("night", "old")
	server.SetTTL("night", 10*time.Second)
	s := startTerminal(t, server, os.Args[0], "run", "--once", "1d", "--expiry", "11", "--start-delay", "1h", "night", "--", "true")
	for range 2 { // the second time, the standby has lost the lock during its delay
		s.waitFor("waiting for night: held by another client")
		server.Del("night")
		s.waitFor(`acquired night: the command starts in (1h|59m)`)
		server.Set("night", "old")
	}
	server.Del("night")
	s.typeText(ctrlC)
	s.wantExit("exit status 130")
	wantFree(t, server, "night")
}

// The guard only has to cover the expiry. This server cannot keep a guard, so a run that is accepted finds no quorum.
func TestGuardMayBeShorterThanTheRetention(t *testing.T) {
	useServer(t)
	for _, flag := range []string{"--once", "--min-hold"} {
		outputOf(t, statusNoQuorum, "run", "-n", "--restart-guard", "60", flag, "300", "job", "true")
	}
}
