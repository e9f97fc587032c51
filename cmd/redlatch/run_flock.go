//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/program"
)

// flockHelp is the part of the manual of redlatch run about the flags of flock(1).
const flockHelp = `Coming from flock:

The flags of flock(1) work too, but long flags cannot be abbreviated.

    --nb, --nonblocking    the same as -n, which overrides -w
    --timeout              the same as -w; -w 0 means -n
    -x, -e, --exclusive    the default; overrides an earlier -s
    -c                     takes one text; uses $SHELL only if that is bash
    -o, --close            if the command exits by itself, its other processes
                           continue without the lock
    -u, --unlock           rejected: use redlatch break
    -F, --no-fork          rejected: redlatch must keep renewing the lock
    a file descriptor      rejected: move the commands into a script or -c
    "$0" as the name       use a fixed name; a path such as ./job is rejected`

// flockSpellings maps long names of flock(1) to those of redlatch run.
var flockSpellings = map[string]string{"nb": "nonblock", "nonblocking": "nonblock", "timeout": "wait"}

// flockSwitches are the flags of flock(1) that the help of redlatch run does not list.
var flockSwitches = []struct {
	name, shorthand string
	refusal         string // empty if redlatch run accepts the flag
}{
	{"exclusive", "x", ""},
	{"e", "e", ""}, // a flag cannot have two shorthands
	{"close", "o", ""},
	{"unlock", "u", "redlatch releases the lock when the command ends: to release the lock of another process, use redlatch break NAME"},
	{"no-fork", "F", "redlatch must keep running to renew the lock: leave out -F, since redlatch forwards signals and the exit status"},
}

// addFlockFlags makes flags accept the flags of flock(1), without listing them in the help. The flags for an exclusive
// lock reset shared.
func addFlockFlags(flags *pflag.FlagSet, shared *bool) {
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if own, found := flockSpellings[name]; found {
			name = own
		}
		return pflag.NormalizedName(name)
	})
	for _, s := range flockSwitches {
		flags.BoolP(s.name, s.shorthand, false, "")
		flags.Lookup(s.name).Hidden = true
	}
	for _, name := range []string{"exclusive", "e"} {
		flag := flags.Lookup(name)
		flag.Value = exclusive{flag.Value, shared}
	}
}

// checkFlockFlags returns a *usageError if a flag of flock(1) asks for something that redlatch cannot do.
func checkFlockFlags(flags *pflag.FlagSet, permits int) error {
	for _, s := range flockSwitches {
		if s.refusal != "" && isOn(flags, s.name) {
			return usageErrorf("-%s, --%s: %s", s.shorthand, s.name, s.refusal)
		}
	}
	if permits > 1 && (isOn(flags, "exclusive") || isOn(flags, "e")) {
		return usageErrorf("--exclusive cannot be combined with --permits %d: leave out one of them", permits)
	}
	return nil
}

// isOn reports whether a switch of flock(1) is on.
func isOn(flags *pflag.FlagSet, name string) bool {
	on, _ := flags.GetBool(name)
	return on
}

// isDescriptor reports whether flock(1) would take the argument for a file descriptor if no command follows.
func isDescriptor(argument string) bool { return strings.Trim(argument, "0123456789") == "" }

// textShell returns the shell for the text of -c. Like flock(1), it follows SHELL, but only to bash: that variable can also
// name fish, which has another syntax, or nologin.
func textShell() string {
	if shell := os.Getenv("SHELL"); filepath.Base(shell) == "bash" {
		return shell
	}
	return program.Shell
}

// isRelativeScript reports whether the name of a lock looks like the $0 of a script that was started by a relative path. For
// flock(1), all paths of a file are one lock. For redlatch, each spelling is a lock of its own. A name without a slash is
// ordinary, even if the script has that name too.
func isRelativeScript(name string, command []string) bool {
	isRelativePath := strings.Contains(name, "/") && !filepath.IsAbs(name)
	return isRelativePath && (name == command[0] || program.IsScript(name))
}
