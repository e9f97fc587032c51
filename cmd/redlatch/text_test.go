//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/texts"
)

// wantPrinted runs the command. It checks that the output consists of printable lines, and contains the given parts.
func wantPrinted(t *testing.T, args []string, parts ...string) {
	t.Helper()
	var out bytes.Buffer
	execute(t.Context(), args, &out, &out)
	for line := range strings.SplitSeq(out.String(), "\n") {
		if !texts.IsLine(line) {
			t.Errorf("%.100q: got the line %.300q, want a short and printable line", args, line)
		}
	}
	for _, part := range parts {
		if !strings.Contains(out.String(), part) {
			t.Errorf("%.100q: got %.1000q, want %.200q in it", args, &out, part)
		}
	}
}

// logged returns the form that a text has within a quoted attribute of a log line.
func logged(text string) string {
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

func TestRunKeepsNamesAndOwners(t *testing.T) {
	server := miniredis.RunT(t)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	for _, text := range texts.Sample(10, 100_000) {
		value, name := owner.NewSource(text).Next(), strings.ReplaceAll(text, "\x00", "") // no argument contains NUL
		server.Set(name, value)
		wantPrinted(t, []string{"run", "-n", "-v", name, "true"}, logged(display.Quoted(name)), logged(owner.Name(value)))
	}
}

func TestCommandsKeepReplies(t *testing.T) {
	server := miniredis.RunT(t)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	for _, text := range texts.Sample(10, 100_000) {
		// In an error reply, miniredis replaces line breaks, other white space and invalid UTF-8.
		text = strings.NewReplacer("\r", "", "\n", "", "\t", "", "\u2028", "").Replace(text)
		text = strings.ToValidUTF8(text, "")
		server.SetError("NOPERM " + text)
		reply := display.Sentence("NOPERM " + text)
		wantPrinted(t, []string{"run", "-n", "job", "true"}, server.Addr()+": ", reply)
		wantPrinted(t, []string{"run", "-n", "-v", "job", "true"}, "server="+server.Addr(), logged(reply))
		wantPrinted(t, []string{"check", text}, display.Quoted(text), reply)

		var out bytes.Buffer
		var report check.Report
		execute(t.Context(), []string{"check", "--json", text}, &out, &out)
		if err := json.Unmarshal(out.Bytes(), &report); err != nil || !strings.Contains(report.String(), display.Quoted(text)+": "+reply) {
			t.Errorf("%.100q: got %.1000q (%v), want the name and the reply", text, &out, err)
		}
	}
}

func TestCheckShowsRemediesOfCommand(t *testing.T) {
	server := miniredis.RunT(t)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	for reply, remedy := range map[string]string{
		"NOAUTH no":                             "--password-file",
		"NOPERM no access to the 'MOVED x' key": "docs/operating.md",
		"MOVED 1 b:1":                           "cluster=true",
		"ERR unknown command 'evalsha'":         "master_name",
	} {
		server.SetError(reply)
		wantPrinted(t, []string{"check", "job"}, remedy)
	}
}
