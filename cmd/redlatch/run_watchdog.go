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

// watchdogCommand is the hidden subcommand that runs the watchdog.
const watchdogCommand = "watchdog"

// newWatchdog returns the command that starts the watchdog.
func newWatchdog() (*exec.Cmd, error) {
	self, err := ownProgram()
	if err != nil {
		return nil, &statusError{statusNotRun, fmt.Errorf("%w: %w", hold.ErrNotRun, err)}
	}
	cmd := exec.Command(self, watchdogCommand)
	cmd.Args[0] = watchdogCommand // so that `pkill -f redlatch` does not kill the watchdog
	return cmd, nil
}

func newWatchdogCommand() *cobra.Command {
	return &cobra.Command{
		Use:    watchdogCommand,
		Short:  "Kill the command of redlatch run after redlatch was killed",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// On Linux, this line changes the name of the process, so that `pkill redlatch` does not kill the watchdog.
			os.WriteFile("/proc/self/comm", []byte(watchdogCommand), 0)
			job.Watch(cmd.InOrStdin())
			return nil
		},
	}
}
