package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
)

// refreshInterval is the time between two queries of status --watch.
const refreshInterval = time.Second

func newStatus() *cobra.Command {
	var c connection
	var watch, asJSON bool
	cmd := &cobra.Command{
		Use:   "status [flags] NAME...",
		Short: "Show which client holds a lock, and which clients wait for it",
		Long: `Status shows the holder of each lock, the time until the lock expires, and the
waiting clients. It does not change the lock.

If the holder is redlatch run, status also shows how long it has held the lock.
This time is exact to a second if the clocks agree. It can include the holder's
wait if the run is older than a day, uses --no-fence, or its token counter is
not readable. Status then shows too little of a start delay, or none.

If readers hold the lock, status shows their number, and names the first five.
It shows neither their time held nor their start delay.

NAME is an exact name. If it is free and looks like a pattern, such as 'app:*',
status searches for up to 3 seconds, and names the locks that match. For their
details, use redlatch list.

With several servers, status also shows the answer of each server.

With --once or --min-hold, redlatch run retains a lock after its command has
ended. Status then shows the last holder.

With --watch, status asks once a second until you interrupt it, and prints the
state when it has changed. So it can miss a short holder. In a terminal, it
updates the output in place.

` + connectHelp + `

Exit status:

The exit status is 0 if enough servers have answered, 69 if too few have
answered, 64 for invalid flags or arguments, and 74 if the output could not be
written.`,
		Example: `  redlatch status nightly-report
  redlatch status --watch nightly-report backup
  redlatch status --json nightly-report | jq -r .verdict   # held, free, ...`,
		Args: func(_ *cobra.Command, names []string) error {
			if len(names) == 0 {
				return usageErrorf("missing name of the lock: use redlatch status NAME, or redlatch list for all locks")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, names []string) error {
			configuration, err := c.open()
			if err != nil {
				return err
			}
			defer configuration.Close()
			v := printer{out: cmd.OutOrStdout(), json: asJSON}
			if watch && asJSON && slices.ContainsFunc(names, status.IsPattern) {
				fmt.Fprintln(cmd.ErrOrStderr(), "redlatch: warning: --watch takes exact names: to search by pattern, use redlatch list")
			}
			if watch {
				return v.watch(cmd.Context(), configuration, names)
			}
			locks := status.QueryAll(cmd.Context(), configuration, names)
			status.Search(cmd.Context(), configuration, locks)
			if err := v.print(locks); err != nil {
				return err
			}
			return errorIfUnknown(locks)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.BoolVar(&watch, "watch", false, "ask once a second, and print the state when it has changed")
	addJSON(flags, &asJSON, "print a JSON object for each lock")
	c.add(flags)
	return cmd
}

// errorIfUnknown returns an error if the state of a lock is unknown, because too few servers have answered.
func errorIfUnknown(locks []status.Lock) error {
	for _, l := range locks {
		if l.Verdict == status.Unknown {
			return &statusError{status: statusNoQuorum}
		}
	}
	return nil
}

// A printer prints the state of locks.
type printer struct {
	out   io.Writer
	json  bool
	lines int // the number of rows of the latest output on a terminal, so that the next output can replace them
}

// watch prints the state of the locks until ctx is cancelled or a write fails, and then returns the cause.
func (v *printer) watch(ctx context.Context, c *servers.Configuration, names []string) error {
	screen := terminal.Of(v.out)
	redraw := screen != nil && !v.json
	last := ""
	for {
		locks := status.QueryAll(ctx, c, names)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if now := withoutTimes(locks); redraw || now != last {
			if redraw && v.lines > 0 {
				fmt.Fprintf(screen, "\x1b[%dA\x1b[J", v.lines)
			}
			if err := v.print(locks); err != nil {
				return err
			}
			last = now
		}
		select {
		case <-time.After(refreshInterval):
		case <-ctx.Done():
		}
	}
}

// withoutTimes describes the state of the locks without their times, which change constantly. Unless the output is a
// terminal, printer.watch prints the locks only when this description changes.
func withoutTimes(locks []status.Lock) string {
	var b strings.Builder
	for _, l := range locks {
		fmt.Fprintln(&b, l.Verdict, l.Owner, l.Waiting, l.Permits, l.ReaderValues)
		for _, n := range l.Nodes {
			fmt.Fprintln(&b, n.Owner, n.Error, n.Readers)
		}
	}
	return b.String()
}

func (v *printer) print(locks []status.Lock) error {
	if v.json {
		for _, l := range locks {
			if err := status.NewEncoder(v.out).Encode(l.ForJSON()); err != nil {
				return err
			}
		}
		return nil
	}
	var b strings.Builder
	for _, l := range locks {
		b.WriteString(l.String())
	}
	v.lines = terminal.Rows(v.out, b.String())
	_, err := io.WriteString(v.out, b.String())
	return err
}
