package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/move"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
)

func newCheck() *cobra.Command {
	var c connection
	var asJSON, strict, noFence bool
	var guard, delay seconds
	expiry := seconds(defaultExpiry)
	cmd := &cobra.Command{
		Use:   "check [flags] [NAME...]",
		Short: "Check whether the servers are suitable for locks",
		Long: `Check reports whether clients can acquire the locks NAME. It also lists settings
of the servers that can cause the loss of locks, and tells how to correct them.
It changes no lock.

A NAME that ends in * stands for all locks whose names begin with the text
before the *. Without a NAME, check tests a lock that no client uses.

The report also lists clients with a conflicting configuration, for example with
only some of your servers in --redis. Such a client could acquire a lock while
your command holds it.

The row "protection" tells what keeps a second holder out after a restart: the
default pause, the restart guard, the start delay, or none. For none, a finding
gives the reason.

Before you add --restart-guard to your commands, run check with this flag, which
starts the guard on the servers. For the given time, the servers then grant no
locks to commands that use the guard. The report has an error during this time,
and also if the guard cannot work. On a Redis Cluster, the guard needs names
with the hash tag {redlatch}.

Pass the same --expiry, --restart-guard, --start-delay and --no-fence as to
redlatch run, so that the report applies to your commands.

Check reads the settings with INFO and CONFIG GET. If a server denies these
commands, the report says which risks it cannot rule out.

` + previousHelp + `

` + connectHelp + `

Exit status:

The exit status is 1 if the report has an error. An error means that two clients
could hold the same lock, that no client can acquire a lock, or that a server
refuses locks until you change its settings. With --strict, the exit status is
also 1 if the report has a warning. It is 64 for invalid flags or arguments.
Otherwise it is 0, or 74 if the output could not be written.`,
		Example: `  redlatch check nightly-report 'app:*'
  redlatch check --redis 10.0.0.1:6379,10.0.0.2:6379,10.0.0.3:6379
  redlatch check --redis a:6379,b:6379,c:6379 --previous a:6379 'app:*'
  redlatch check --restart-guard 60 --expiry 30`,
		RunE: func(cmd *cobra.Command, names []string) error {
			if err := checkDurations(expiry, guard); err != nil {
				return err
			}
			if err := checkStartDelay(expiry, delay); err != nil {
				return err
			}
			if len(c.previous) > 0 {
				if err := checkMovedNames(names); err != nil {
					return err
				}
			}
			configuration, err := c.open()
			if err != nil {
				return err
			}
			defer configuration.Close()
			if configuration.MovesNothing() {
				return usageErrorf("--previous names the same servers as %s: name the servers before the whole move", c.source("redis"))
			}
			if timeout := seconds(configuration.NodeTimeout()); timeout > expiry {
				return usageErrorf("--node-timeout %v is longer than --expiry %v: use --node-timeout %v", &timeout, &expiry, &expiry)
			}
			locker := configuration.Locker().With(redlatch.WithExpiry(time.Duration(expiry)), redlatch.WithStartDelay(time.Duration(delay)))
			if cmd.Flags().Changed("restart-guard") { // an explicit 0 turns off the default pause
				locker = locker.With(redlatch.WithRestartGuard(time.Duration(guard)))
			}
			if !noFence {
				locker = locker.With(redlatch.WithFence())
			}
			report := locker.Check(message.WithStyle(cmd.Context(), configuration.Style()), names...)
			var previous *move.Summary
			if configuration.Previous != nil {
				result := move.Check(cmd.Context(), configuration, names)
				result.AddTo(&report)
				previous = result.Summary()
			}
			if cmd.Context().Err() != nil {
				return context.Cause(cmd.Context())
			}
			out := cmd.OutOrStdout()
			if asJSON {
				json.NewEncoder(out).Encode(struct {
					Servers []string `json:"servers"` // the names of the servers, in the order of their node numbers
					check.Report
					Previous *move.Summary `json:"previous,omitempty"`
				}{configuration.Names(), report, previous})
			} else {
				for i, name := range configuration.Names() {
					fmt.Fprintf(out, "#%d is %s\n", i, display.Text(name))
				}
				fmt.Fprint(out, "\n", report)
			}
			if report.Err() != nil || strict && slices.ContainsFunc(report.Findings, isWarning) {
				return &statusError{status: statusFailure}
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.BoolVar(&strict, "strict", false, "also exit with status 1 if the report has a warning")
	flags.Var(&expiry, "expiry", "check locks that expire after this many `seconds` unless they are renewed")
	flags.Var(&guard, "restart-guard", "check locks that use a restart guard of this many `seconds`, or no protection with 0 (default: a pause after a restart)")
	flags.Var(&delay, "start-delay", "check locks that use a start delay of this many `seconds` (default: no delay)")
	flags.BoolVar(&noFence, "no-fence", false, "check locks that use no fencing tokens")
	flags.StringArrayVar(&c.previous, "previous", nil, "fail while a lock on these `servers`, which clients used before a move, would not exclude a client of --redis")
	addJSON(flags, &asJSON, "print the report as a JSON object")
	c.add(flags)
	return cmd
}

func isWarning(f check.Finding) bool { return f.Severity == check.SeverityWarning }

func addJSON(flags *pflag.FlagSet, asJSON *bool, usage string) {
	flags.BoolVar(asJSON, "json", false, usage)
}
