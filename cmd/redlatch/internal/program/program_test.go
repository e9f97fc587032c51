//go:build unix

package program_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/program"
)

// run returns the output of a program, followed by any advice. The error is that of Find or Start.
func run(args ...string) (string, error) {
	p, err := program.Find(args)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	var started *exec.Cmd
	if err := p.Start(func(cmd *exec.Cmd) error {
		started, cmd.Stdout = cmd, &out
		return cmd.Start()
	}); err != nil {
		return "", err
	}
	started.Wait()
	return out.String() + p.Advice(started.ProcessState.ExitCode()), nil
}

func write(t *testing.T, name, text string, mode fs.FileMode) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

func TestScriptsThatStart(t *testing.T) {
	t.Chdir(t.TempDir())
	for text, want := range map[string]string{
		"#!/bin/sh\necho \"$0\" $# \"$1\"\n": "./job 2 a b\n",
		"echo \"$0\" $# \"$1\"\n":            "./job 2 a b\n",
		"":                                   "",
		"#!/bin/sh\nexit 127\n":              "",
		"#!/usr/bin/env sh\r\necho ran\r\n":  "./job: the script has Windows line endings (CRLF): save it with LF line endings",
		"#!/bin/sh -e\r\necho ran\r\n":       "./job: the script has Windows line endings (CRLF): save it with LF line endings",
	} {
		write(t, "job", text, 0o755)
		if got, err := run("./job", "a b", "-c"); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestFilesThatDoNotStart(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "data", "text", 0o644)
	for _, test := range []struct {
		text, want string
		notFound   bool
	}{
		{"#!/bin/sh\r\necho ran\r\n", "CRLF", true},
		{"echo ran\r\n", "CRLF", false},
		{"\ufeff#!/bin/sh\necho ran\n", "BOM", false},
		{"\ufeffecho ran\n", "BOM", false},
		{"\xff\xfe#\x00!\x00", "BOM", false},
		{"#! /no/python3 -u\n", "the interpreter /no/python3 in the #! line does not exist", true},
		{"#!./data\n", "the interpreter ./data in the #! line cannot be run: permission denied", false},
		{"#!\necho ran\n", "names no interpreter", false},
		{"\x7fELF\x02\x01\x01\x00\x00\necho ran\n", "not a program for this system", false},
	} {
		write(t, "job", test.text, 0o755)
		_, err := run("./job")
		if err == nil || !strings.Contains(err.Error(), test.want) || errors.Is(err, fs.ErrNotExist) != test.notFound {
			t.Errorf("%q: got %v, want %q, and not found: %v", test.text, err, test.want, test.notFound)
		}
	}
}

func TestNames(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("-bin", 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, "here", "echo here", 0o755)
	write(t, "-bin/tool", "echo tool", 0o755)
	write(t, "-bin/data", "#!/bin/sh\n", 0o644)
	for _, test := range []struct {
		path string
		args []string
		want string // the end of the output or the error
	}{
		{"", []string{"echo", "found"}, "found\n"},
		{"/nowhere", []string{program.Shell, "-c", "echo $0"}, "sh\n"},
		{"/nowhere:-bin", []string{"tool"}, "tool\n"},
		{"/nowhere:", []string{"here"}, "here\n"},
		{"/nowhere", []string{"echo"}, "echo: executable file not found in $PATH"},
		{"", []string{"tool"}, "PATH is not set, so redlatch has searched /usr/local/bin:/usr/bin:/bin"},
		{"-bin", []string{"data"}, "-bin/data is not executable: use chmod +x"},
		{"-bin", []string{"here"}, "use ./here"},
		{"-bin", []string{"tool --all"}, "use -c"},
		{"-bin", []string{"./here --all"}, "use -c"},
		{"-bin", []string{"./here\r"}, "save the calling script with LF line endings"},
		{"-bin", []string{"a\nb"}, `"a\nb": executable file not found in $PATH`},
		{"-bin", []string{"./report-2456s"}, "./report-2456s: no such file or directory"},
		{"-bin", []string{"./-bin"}, "permission denied: it is a directory"},
		{"-bin", []string{"-bin/data"}, "permission denied: the file is not executable: use chmod +x"},
		{"-bin", []string{""}, "its name is empty"},
	} {
		t.Setenv("PATH", test.path)
		got, err := run(test.args...)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasSuffix(got, test.want) {
			t.Errorf("PATH=%s %q: got %q, want %q at the end", test.path, test.args, got, test.want)
		}
	}
}
