//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/hold"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
)

// The helper processes of redlatch run are hidden subcommands. Each appears in ps under the name of its subcommand, so
// that `pkill redlatch` and `pkill -f redlatch` spare it.

// helperProgram returns the path by which redlatch run starts its helper processes.
func helperProgram() (string, error) {
	const ownImage = "/proc/self/exe" // works even if an upgrade removes the file while redlatch waits for the lock
	if _, err := os.Stat(ownImage); err == nil {
		return ownImage, nil
	}
	path, err := ownProgram()
	if err != nil {
		return "", &statusError{statusNotRun, fmt.Errorf("%w: %w", hold.ErrNotRun, err)}
	}
	return path, nil
}

// helper returns the command that starts a helper process.
func helper(program, name string) *exec.Cmd {
	cmd := exec.Command(program, name)
	cmd.Args[0] = name
	return cmd
}

func newHelpers() []*cobra.Command {
	return []*cobra.Command{
		newHelper(job.WatchdogName, "Kill the command of redlatch run after redlatch was killed", func() { job.Watch(os.Stdin) }),
		newHelper(job.FounderName, "Create the process group for the command of redlatch run", func() { job.Found(os.Stdin, os.Stdout) }),
		newHelper(job.WitnessName, "Notice Ctrl-C and Ctrl-Z for redlatch run", func() { job.Witness(os.Stdin, os.Stdout) }),
	}
}

func newHelper(name, summary string, run func()) *cobra.Command {
	return &cobra.Command{
		Use:    name,
		Short:  summary,
		Hidden: true,
		Args:   cobra.NoArgs,
		Run: func(*cobra.Command, []string) {
			os.WriteFile("/proc/self/comm", []byte(name), 0) // on Linux, this file has the name of the process
			run()
		},
	}
}
