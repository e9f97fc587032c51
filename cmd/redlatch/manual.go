package main

import (
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

func newManual() *cobra.Command {
	return &cobra.Command{
		Use:    "manual DIRECTORY",
		Short:  "Write the manual pages of redlatch to a directory",
		Hidden: true,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usageErrorf("missing directory: use redlatch manual DIRECTORY")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true
			for _, sub := range root.Commands() {
				prepareManual(sub)
			}
			return doc.GenManTree(root, &doc.GenManHeader{Section: "1", Manual: "Redlatch", Source: "redlatch " + versionOf()}, args[0])
		},
	}
}

// helpHeading matches a heading in a help text: a paragraph of a few words that ends in a colon, and introduces no table.
var helpHeading = regexp.MustCompile(`\n\n(\w+( \w+){0,4}):\n\n\b`)

// prepareManual adapts the help of cmd to cobra's generator, which reads Markdown, and shows a flag with its initial value.
func prepareManual(cmd *cobra.Command) {
	cmd.Long = helpHeading.ReplaceAllString(cmd.Long, "\n\n### $1\n\n")
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.DefValue == "0" || flag.DefValue == "[]" { // --wait=0 is not the default
			name, _ := pflag.UnquoteUsage(flag)
			flag.DefValue = strings.ToUpper(name)
		}
	})
}
