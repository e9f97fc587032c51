//go:build unix

package main

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"
)

// Each flag of flock(1) works or is refused with a reason, and no setting is dropped in silence. Another client holds
// the lock, so no command starts.
func TestFlagsOfFlock(t *testing.T) {
	server := newServer(t)
	server.Set("job", "another client")
	server.SetTTL("job", time.Hour)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	for _, test := range []struct {
		args   string // '' is an empty argument
		status int
		want   string // a part of the output; if empty, there must be no output
	}{
		{"-xn job true", 1, ""},
		{"-eno job true", 1, ""},
		{"--exclusive --close --nb job true", 1, ""},
		{"job --nonblocking -E 7 -c true", 7, ""},
		{"--timeout 0 job true", 1, ""},
		{"--timeout=.007 -E 0 job true", 0, ""},
		{"-n -w 0 -E 7 -E 7 job -c true -c true", 7, ""},
		{"-n job -c '' true", 1, ""},
		{"-V", 0, versionLine()},
		{"job --version", 0, versionLine()},
		{"-sn job true", 1, ""},
		{"job --shared -w .007 -E 7 -c true", 7, ""},
		{"-u 9", statusUsage, "use redlatch break NAME"},
		{"--no-fork job true", statusUsage, "leave out -F"},
		{"-n 9", statusUsage, "cannot lock a file descriptor"},
		{"-e --permits 2 job true", statusUsage, "--exclusive cannot be combined with --permits 2"},
		{"--permits 0 job true", statusUsage, "from 1 to 1024"},
		{"--permits 1025 job true", statusUsage, "from 1 to 1024"},
		{"job -c ''", statusUsage, "the text of -c is empty"},
		{"-c first job -c second", statusUsage, "-c is given several times"},
		{"job -c first -c '' second", statusUsage, "-c is given several times"},
		{"job db:hunter2@host", statusNotFound, "redlatch: the command cannot be run " + hidden},
		{"-n -w 1d job true", 1, "warning: --wait 86400 has no effect, because -n does not wait"},
		{"-w 1h job --timeout 0 true", 1, "warning: --wait 3600 has no effect, because --wait 0 follows"},
		{"-E 0 job no-such-command", statusNotFound, "warning: -E has no effect"},
	} {
		args := strings.Split("run "+strings.ReplaceAll(test.args, "''", ""), " ")
		var out bytes.Buffer
		status := execute(t.Context(), args, &out, &out)
		if status != test.status || !strings.Contains(out.String(), test.want) || test.want == "" && out.Len() > 0 {
			t.Errorf("%s: got status %d and %q, want %d and %q", test.args, status, &out, test.status, test.want)
		}
	}
}

func TestVariableWithoutEffect(t *testing.T) {
	server := newServer(t)
	server.Set("job", "another client")
	server.SetTTL("job", time.Hour)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	t.Setenv("REDLATCH_MAX_HOLD", "60")
	t.Setenv("REDLATCH_VERSION", "0.2.0") // as in a Dockerfile
	for args, want := range map[string]string{
		"run -n job true":               "redlatch: warning: REDLATCH_MAX_HOLD is ignored: use the flag --max-hold\n",
		"run -n --max-hold 60 job true": "",
	} {
		var out bytes.Buffer
		if execute(t.Context(), strings.Fields(args), &out, &out); out.String() != want {
			t.Errorf("%s: got %q, want %q", args, &out, want)
		}
	}
}

// The status line names the permits, and shows an unusual name as a quoted string on one line.
func TestTerminalShowsPermits(t *testing.T) {
	server := newServer(t)
	start := func() *terminalSession {
		return startTerminal(t, server, os.Args[0], "run", "--permits", "2", "a\nb", "-c", "echo permit $REDLATCH_PERMIT; exec cat")
	}
	start().waitFor("permit 0")
	second := start()
	second.waitFor("permit 1")
	third := start()
	third.waitFor(`waiting for one of 2 permits of "a\\nb": \d+s so far`)
	second.typeText(ctrlC)
	third.waitFor("permit 1")
}
