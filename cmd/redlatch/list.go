package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
)

// listFlags contains the values of the flags of redlatch list.
type listFlags struct {
	connection
	sort         string
	values, json bool
}

// orders contains the comparison for each value of --sort. Rows that are equal remain sorted by name.
var orders = map[string]func(a, b status.Row) int{
	"name":    func(status.Row, status.Row) int { return 0 },
	"held":    func(a, b status.Row) int { return cmp.Compare(b.Age.Duration(), a.Age.Duration()) },
	"waiting": func(a, b status.Row) int { return cmp.Compare(b.Waiting, a.Waiting) },
}

func newList() *cobra.Command {
	var f listFlags
	cmd := &cobra.Command{
		Use:     "list [flags] [PREFIX]",
		Aliases: []string{"ls"},
		Short:   "List the locks that are held",
		Long: `List shows the locks whose names begin with PREFIX, or all locks. PREFIX can
also be a pattern with *, ? or [a-z]. List changes no lock.

Without PREFIX, list names only keys whose values it recognizes as those of
redlatch or redsync, because the name of a session can be a secret. It tells on
stderr how many keys it has left out. The pattern '*' lists all string keys.

The table has these columns:

    HELD       for how long the holder has held the lock; only for redlatch run
    LEFT       the time until the lock expires, unless it is renewed
    WAITING    the length of the wait queue
    HOLDER     the host and the process, the owner that a program has set, or
               the number of readers

Permit 0 has the name of the lock, and counts the clients that wait for any
permit. Other permits appear under their keys, which status and break accept.
A text with control characters appears as a quoted Go string.

List cannot tell the locks of other libraries from other data. To hide secrets,
it names only a holder that is a process, an address without credentials or a
path, or a name of up to 100 bytes that consists of words. Each other string key
has the holder "unknown". With --values, list shows the values of these keys,
which can be private data. redlatch status NAME shows the value of one key.
A secret can still look like a holder, so list only the prefix of your locks.

List scans all keys of each master, so the Redis user needs the permission +scan
and the right to all keys with the prefix. On a Redis Cluster, all masters must
answer.

` + connectHelp + `

Exit status:

The exit status is 0 if enough servers have answered, even if no lock is held.
It is 69 if too few have answered, 64 for invalid flags or arguments, and 74 if
the output could not be written.`,
		Example: `  redlatch list app:
  redlatch list --sort held | head      # the oldest holders
  redlatch list --sort waiting | head   # the longest queues
  redlatch list --json 'app:*:report' | jq -r .name`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usageErrorf("list takes one prefix: if it contains *, quote it, as in redlatch list 'app:*'")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, cmp.Or(args...)) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.sort, "sort", "name", "sort by this `column`: name, or held or waiting, which put the greatest first")
	flags.BoolVar(&f.values, "values", false, "show the values of keys with an unknown holder")
	addJSON(flags, &f.json, "print a JSON object for each lock")
	f.connection.add(flags)
	return cmd
}

func (f *listFlags) run(cmd *cobra.Command, prefix string) error {
	order := orders[f.sort]
	if order == nil {
		return usageErrorf("invalid column %q for --sort: use name, held or waiting", f.sort)
	}
	configuration, err := f.open()
	if err != nil {
		return err
	}
	defer configuration.Close()
	ctx, out, errOut := cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	listing := listWithProgress(ctx, configuration, status.PrefixOrPattern(prefix), errOut)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !listing.Complete:
		return &statusError{statusNoQuorum, fmt.Errorf("cannot list the locks: %s", configuration.ErrorTexts(listing.Errors))}
	case errors.Join(listing.Errors...) != nil:
		fmt.Fprintf(errOut, "redlatch: warning: the list comes from the other servers: %s\n", configuration.ErrorTexts(listing.Errors))
	}
	rows := listing.Rows
	if prefix == "" { // the name of other data, such as a session, can be a secret
		rows = slices.DeleteFunc(rows, func(r status.Row) bool { return !r.Recognized })
	}
	leftOut := len(listing.Rows) - len(rows)
	defer reportLeftOut(errOut, leftOut)
	if !f.values {
		for i := range rows {
			rows[i].Redact()
		}
	}
	slices.SortStableFunc(rows, order)
	switch {
	case f.json:
		return status.WriteJSON(out, rows)
	case len(rows) == 0 && leftOut > 0:
		return nil
	case len(rows) == 0 && prefix == "":
		fmt.Fprintln(errOut, "No lock is held.")
		return nil
	case len(rows) == 0:
		fmt.Fprintf(errOut, "No held lock matches %s.\n", display.Quoted(prefix))
		return nil
	}
	if err := status.WriteTable(out, rows, f.values); err != nil {
		return err
	}
	if !f.values && slices.ContainsFunc(rows, status.Row.Unnamed) {
		fmt.Fprintln(errOut, "A key with an unknown holder is a lock without an owner, a lock of another program, or other data. --values or redlatch status NAME shows its value.")
	}
	return nil
}

// reportLeftOut tells how many keys a list without a prefix has left out, if any.
func reportLeftOut(errOut io.Writer, n int) {
	const advice = "To list such keys, pass their prefix, or '*'."
	switch {
	case n == 1:
		fmt.Fprintln(errOut, "Left out 1 key that might not be a lock.", advice)
	case n > 1:
		fmt.Fprintln(errOut, "Left out", n, "keys that might not be locks.", advice)
	}
}

// progressInterval is the time between two updates of the progress of redlatch list.
const progressInterval = 200 * time.Millisecond

// listWithProgress calls [status.List]. Meanwhile, it shows the progress on errOut, if errOut is a terminal.
func listWithProgress(ctx context.Context, c *servers.Configuration, filter status.Filter, errOut io.Writer) status.Listing {
	var keys atomic.Int64
	done := make(chan status.Listing)
	go func() { done <- status.List(ctx, c, filter, func(n int) { keys.Add(int64(n)) }) }()
	screen := terminal.Of(errOut)
	if screen == nil {
		return <-done
	}
	defer screen.WriteString(terminal.ClearLine)
	for start := time.Now(); ; {
		select {
		case listing := <-done:
			return listing
		case <-time.After(progressInterval):
			fmt.Fprintf(screen, "%sscanning for %s: %d keys", terminal.ClearLine, wording.Duration(time.Since(start).Truncate(time.Second)), keys.Load())
		}
	}
}
