package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// helpTemplate puts the examples after the first paragraph of the help.
const helpTemplate = `{{firstParagraph .}}{{if .HasExample}}

Examples:
{{.Example}}{{end}}{{otherParagraphs .}}

{{.UsageString}}`

// usageTemplate is cobra's default template for the usage of a command, without the examples. Its lines have at most 80
// columns.
const usageTemplate = `Usage:{{if .HasAvailableSubCommands}}
  {{.CommandPath}} COMMAND

Commands:{{range .Commands}}{{if (or .IsAvailableCommand (eq .Name "help"))}}
  {{rpad .Name .NamePadding}} {{.Short}}{{end}}{{end}}{{else}}
  {{.UseLine}}{{end}}{{if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsagesWrapped 80 | trimTrailingWhitespaces}}{{end}}{{if .HasAvailableSubCommands}}

Run '{{.CommandPath}} COMMAND --help' for the help of a command.{{end}}
`

func init() {
	cobra.AddTemplateFunc("firstParagraph", func(cmd *cobra.Command) string {
		first, _ := paragraphs(cmd)
		return first
	})
	cobra.AddTemplateFunc("otherParagraphs", func(cmd *cobra.Command) string {
		_, others := paragraphs(cmd)
		return others
	})
}

// withShortHelp returns the help template of a command whose description is too long for --help. That flag shows the
// template short, while redlatch help COMMAND shows the whole description.
func withShortHelp(short string) string {
	return `{{if .Flags.Changed "help"}}` + short + `{{else}}` + helpTemplate + `{{end}}`
}

// paragraphs splits the description of a command into its first paragraph and the rest. The rest is empty or begins
// with a blank line.
func paragraphs(cmd *cobra.Command) (first, others string) {
	if cmd.Long == "" {
		return cmd.Short, ""
	}
	text := strings.TrimRight(cmd.Long, "\n")
	if end := strings.Index(text, "\n\n"); end >= 0 {
		return text[:end], text[end:]
	}
	return text, ""
}
