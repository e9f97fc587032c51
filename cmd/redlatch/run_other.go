//go:build !unix

package main

import (
	"errors"

	"github.com/spf13/cobra"
)

func newRun() *cobra.Command {
	return &cobra.Command{
		Use:                "run",
		Short:              "Run a command while redlatch holds a lock (not on this system)",
		DisableFlagParsing: true,
		RunE: func(*cobra.Command, []string) error {
			return errors.New("redlatch run is not available on this system: it needs process groups, as on Linux or macOS")
		},
	}
}

func newHelpers() []*cobra.Command { return nil }
