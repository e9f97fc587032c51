package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// flagHelp matches the help of a flag: its short name, its long name, and the name of its value.
	flagHelp = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \S+)?  `)

	// completion matches a subcommand in the list for shell completion.
	completion = regexp.MustCompile(`(?m)^([\w-]+)\t`)
)

func TestSubcommandsAndFlags(t *testing.T) {
	forEach(t, releases, func(t *testing.T, release version) { compareFlags(t, release, nil) })
}

// compareFlags passes each flag of a released subcommand to today's command, and continues with nested subcommands. It
// does not search today's help, which can hide a flag. Because of --help, no command connects to a server.
func compareFlags(t *testing.T, release version, subcommand []string) {
	name := strings.Join(append([]string{"redlatch"}, subcommand...), " ")
	help := func(v version, flags ...string) *process {
		return start(t, nil, v.command(t), slices.Concat(subcommand, []string{"--help"}, flags)...)
	}
	if text, status := help(today).finish(); status != 0 || !strings.Contains(strings.Join(text, "\n"), name) {
		t.Errorf("%s was removed", name)
		return
	}
	flags := flagHelp.FindAllStringSubmatch(help(release).succeed(), -1)
	if len(flags) == 0 {
		t.Errorf("got no flags from the help of %s, want at least --help", name)
	}
	for _, match := range flags {
		for _, flag := range without(match[1:3], []string{""}) {
			if match[3] != "" {
				flag += "=2" // a number, a duration or a text, but not a boolean
			}
			if _, status := help(today, flag).finish(); status != 0 {
				t.Errorf("%s rejects %s", name, flag)
			}
		}
	}
	list, err := output("", nil, release.command(t), slices.Concat([]string{"__complete"}, subcommand, []string{""})...)
	must(t, err)
	nested := completion.FindAllStringSubmatch(list, -1)
	if len(subcommand)+len(nested) == 0 {
		t.Error("got no subcommands from the shell completion")
	}
	for _, match := range nested {
		if match[1] != "help" {
			compareFlags(t, release, slices.Concat(subcommand, match[1:]))
		}
	}
}

// The subcommands in this test use no servers. Some of them are hidden.
func TestLocalSubcommands(t *testing.T) {
	forEach(t, releases, func(t *testing.T, release version) {
		for _, line := range []string{"version", "help run", "completion bash", "manual .", "copy file"} {
			if _, status := start(t, nil, release.command(t), strings.Fields(line)...).finish(); status == 0 {
				start(t, nil, today.command(t), strings.Fields(line)...).succeed()
			}
		}
	})
}
