package main

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// version is set by "make install". If it is not set, the version is read from the binary's build information.
var version string

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  noArguments,
		Run: func(cmd *cobra.Command, _ []string) {
			v := versionOf()
			if asJSON {
				json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]string{"version": v, "go": runtime.Version()})
				return
			}
			fmt.Fprintf(cmd.OutOrStdout(), "redlatch %s, %s\n", v, runtime.Version())
		},
	}
	addJSON(cmd.Flags(), &asJSON, "print the version as a JSON object")
	return cmd
}

func versionOf() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
