package main

import (
	"os"
	"strings"
	"testing"
)

// This file tests lines of a crontab that were written for flock(1).

func TestShellOfTheText(t *testing.T) {
	t.Parallel()
	for shell, want := range map[string]string{"$BASH": "bash", "bash": "bash", "": "sh", "/usr/bin/fish": "sh", "/usr/sbin/nologin": "sh"} {
		h := newHost(t, nil)
		h.start(`SHELL=` + shell + ` $redlatch run job -c 'basename $0' >log 2>stderr; echo $? >status`)
		if got := h.summary(); h.read("log") != want+"\n" {
			t.Errorf("SHELL=%s: %s, want %s", shell, got, want)
		}
	}
}

// Cron drops the variables of a login shell. Each host would then lock its own local server.
func TestRunNeedsANamedServer(t *testing.T) {
	for _, setting := range []string{"OTHER=", "REDLATCH_REDIS=", "REDLATCH_REDIS= ", "REDLATCH_FROM=", "REDLATCH_TO= "} {
		t.Run(setting, func(t *testing.T) {
			t.Setenv("REDLATCH_REDIS", "") // restores the variable after the test
			os.Unsetenv("REDLATCH_REDIS")
			name, value, _ := strings.Cut(setting, "=")
			t.Setenv(name, value)
			// The invalid name keeps a faulty redlatch away from the default server.
			wantPassages(t, outputOf(t, statusUsage, "run", "{redlatch}:guard", "true"), "no server is named")
		})
	}
}

func TestScriptThatLocksItsOwnPath(t *testing.T) {
	t.Parallel()
	for arguments, want := range map[string]int{
		`./script ./script`:         statusUsage,
		`./script bash ./script`:    statusUsage,
		`./script -c ./script`:      statusUsage,
		`./script true`:             statusUsage,
		`../${PWD##*/}/script true`: statusUsage,
		`./missing ./missing`:       statusUsage,
		`$PWD/script $PWD/script`:   0,
		`script ./script`:           0,
		`script sh script`:          0,
		`team/report ./script`:      0,
		`./data.csv cat ./data.csv`: 0,
	} {
		h := newHost(t, map[string]string{"script": "#!/bin/sh\n", "data.csv": ""})
		h.start(`$redlatch run ` + arguments + ` 2>stderr; echo $? >status`)
		if got := h.summary(); h.number("status") != want || strings.Contains(got, "relative path") != (want != 0) {
			t.Errorf("%s: %s, want the status %d", arguments, got, want)
		}
	}
}
