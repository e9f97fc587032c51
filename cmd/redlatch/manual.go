package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/manpage"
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
			date, err := manualDate()
			if err != nil {
				return err
			}
			return writePages(args[0], cmd.Root(), date)
		},
	}
}

// manualDate returns the date of the pages, which a reproducible build sets in SOURCE_DATE_EPOCH.
func manualDate() (time.Time, error) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		return time.Now(), nil
	}
	unix, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("invalid SOURCE_DATE_EPOCH %q: use the seconds since 1970", epoch)
	}
	return time.Unix(unix, 0).UTC(), nil
}

// writePages writes the pages of cmd and of its visible subcommands to dir. It avoids cobra's generator, which reads the
// help as Markdown, and shows false defaults such as --wait=0.
func writePages(dir string, cmd *cobra.Command, date time.Time) error {
	cmd.InitDefaultHelpFlag()
	page := manpage.Page{
		Name:        pageName(cmd),
		Summary:     cmd.Short,
		Source:      "redlatch " + versionOf(),
		Date:        date,
		Synopsis:    cmd.UseLine(),
		Description: cmp.Or(cmd.Long, cmd.Short),
		Options:     cmd.LocalFlags().FlagUsages(),
		Examples:    cmd.Example,
	}
	if cmd.HasParent() {
		page.SeeAlso = append(page.SeeAlso, pageName(cmd.Parent()))
	}
	for _, sub := range cmd.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		page.SeeAlso = append(page.SeeAlso, pageName(sub))
		if err := writePages(dir, sub, date); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, page.Name+".1"), page.Roff(), 0o666)
}

func pageName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }
