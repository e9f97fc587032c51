package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
)

// breakFlags contains the values of the flags of redlatch break.
type breakFlags struct {
	connection
	yes, now, json bool
}

func newBreak() *cobra.Command {
	var f breakFlags
	cmd := &cobra.Command{
		Use:   "break [flags] NAME",
		Short: "Release a lock that another client holds",
		Long: `Break shows the holder of the lock, asks for confirmation, and releases the
lock. The next waiting client can then acquire it.

NAME is the exact name of one lock. Break never releases locks by pattern. If
locks match NAME as a pattern, such as 'app:*', break names them and fails. It
also fails if it cannot search for a NAME that contains an asterisk.

The holder may not notice the loss before it renews the lock. Until then, it
continues its work. So break first waits until the lock would have expired.

With --now, break releases the lock at once, although the holder may still work.
Use --now for a lock that never expires, such as a key that a script has set
with SETNX.

If readers hold the lock, as with redlatch run --shared, all of them lose it.

With --once or --min-hold, redlatch run retains a lock after the command has
ended. Break releases such a lock at once. Another client can then run the
command again.

During a move between servers, a client of another stage can hold the lock
without a majority of your servers. Break then changes nothing, and names the
servers to pass in --redis.

` + connectHelp + `

Exit status:

The exit status is 0 if the lock was released or free, 1 if it was not released,
69 if too few servers have answered, and 64 for invalid flags or arguments. It
is 74 instead of 0 if the output could not be written.`,
		Example: `  redlatch break nightly-report
  redlatch break --yes --now nightly-report   # without a question or a wait`,
		Args: func(_ *cobra.Command, names []string) error {
			if len(names) != 1 {
				return usageErrorf("break takes the name of one lock: use redlatch break NAME")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, names []string) error { return f.run(cmd, names[0]) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	flags.BoolVar(&f.now, "now", false, "release the lock at once, although its holder may still work")
	addJSON(flags, &f.json, "print the state of the lock, and whether it was released, as a JSON object")
	f.connection.add(flags)
	return cmd
}

func (f *breakFlags) run(cmd *cobra.Command, name string) error {
	configuration, err := f.open()
	if err != nil {
		return err
	}
	defer configuration.Close()
	ctx := cmd.Context()
	if err := checkLock(configuration.Locker(), name, allowReservedName); err != nil {
		return err
	}
	found := []status.Lock{status.Query(ctx, configuration, name)}
	status.Search(ctx, configuration, found)
	lock := found[0]
	if err := protectHelperKey(lock); err != nil {
		return err
	}
	printf := func(format string, args ...any) {
		if !f.json {
			fmt.Fprintf(cmd.OutOrStdout(), format, args...)
		}
	}
	printf("%v", lock)
	broken := false
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case lock.Verdict == status.Unknown:
		err = &statusError{status: statusNoQuorum}
	case lock.Permits > 0:
		err = errors.New("nothing was released: pass the name of one permit, as redlatch list shows it")
	case lock.Matches != nil && (lock.Matches.Count > 0 || lock.Matches.Error != "" && strings.Contains(name, "*")):
		err = errors.New("nothing was released, because break takes no pattern: pass the exact name of one lock")
	case lock.Verdict == status.Free:
	case lock.Verdict == status.Undecided && slices.ContainsFunc(lock.Nodes, func(n status.Node) bool { return n.TTL == status.NoExpiry }):
		err = errors.New("no client has a majority, but a key never expires: run redlatch break --now with only its server in --redis")
	case lock.Verdict == status.Undecided:
		err = errors.New("no client holds the lock, so there is nothing to release")
	case lock.Minority:
		err = minorityError(lock)
	case lock.Owner == "" && (f.now || lock.TTL == status.NoExpiry):
		err = errors.New("the key has an empty value, so break cannot tell its holder from the next one: delete it with DEL")
	case lock.TTL == status.NoExpiry && !f.now:
		err = errors.New("the lock never expires: check that the key is not your data and that its holder has stopped, and use --now")
	default:
		if err := f.confirm(cmd, lock); err != nil {
			return err
		}
		now := f.now || lock.Retained
		if !now {
			printf("Waiting for %s, until the lock would have expired. To release it at once, use --now.\n", wording.Duration(lock.TTL.Duration()))
		}
		err = status.Break(ctx, configuration, lock, now, allowReservedName)
		broken = err == nil
		switch {
		case broken && lock.Retained:
			printf("%s is no longer retained.\n", display.Text(name))
		case broken && lock.Shared():
			printf("%s was released. All its readers have lost the lock.\n", display.Text(name))
		case broken:
			printf("%s was released. Its holder was %s.\n", display.Text(name), status.Describe(lock.Owner))
		}
	}
	if f.json {
		status.NewEncoder(cmd.OutOrStdout()).Encode(struct {
			status.Lock
			Broken bool `json:"broken"`
		}{lock.ForJSON(), broken})
	}
	return err
}

// minorityError returns the error for a holder whose keys are on too few servers to confirm a release. The name of a
// server lacks its user and its scheme, so the advice refers to the addresses that the user has passed.
func minorityError(lock status.Lock) error {
	var holding []string
	for _, n := range lock.Nodes {
		if n.Held {
			holding = append(holding, display.Text(n.Server))
		}
	}
	command := "redlatch break"
	if lock.TTL == status.NoExpiry {
		command += " --now"
	}
	const format = "nothing was released, because the lock is only on %s: run %s with no other server in --redis, and write each address as you did for this call"
	return fmt.Errorf(format, strings.Join(holding, " and "), command)
}

// confirm asks the user to confirm the release. It returns nil if the user answers yes, or if --yes is set.
func (f *breakFlags) confirm(cmd *cobra.Command, lock status.Lock) error {
	if f.yes {
		return nil
	}
	if in, ok := cmd.InOrStdin().(*os.File); !ok || !term.IsTerminal(int(in.Fd())) {
		return usageErrorf("cannot ask for confirmation, because the input is not a terminal: use --yes")
	}
	question := "Release it when it would have expired?"
	switch {
	case lock.Retained:
		question = "Release it, so that another client can run the command again?"
	case f.now && lock.Shared():
		question = "Release it at once, although its readers may still work?"
	case f.now:
		question = "Release it at once, although its holder may still work?"
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s [y/N] ", question)
	answers := make(chan string, 1)
	go func() {
		answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(answer))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
		return errors.New("the lock was not released, because the answer was not yes")
	case <-cmd.Context().Done():
		fmt.Fprintln(cmd.ErrOrStderr())
		return context.Cause(cmd.Context())
	}
}
