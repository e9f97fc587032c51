package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/pool"
)

// newCopy returns the hidden subcommand that the Kubernetes manifests of release 0.1.0 run in an init container.
func newCopy() *cobra.Command {
	return &cobra.Command{
		Use:    "copy FILE",
		Short:  "Copy this program to a file (deprecated: use COPY --from in a Dockerfile)",
		Hidden: true,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usageErrorf("copy takes the name of one file: use redlatch copy FILE")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if err := copyProgram(args[0]); err != nil {
				return fmt.Errorf("cannot copy the program to %s: %w", args[0], err)
			}
			return nil
		},
	}
}

// copyProgram replaces file atomically with a copy of this program, which every user may run.
func copyProgram(file string) error {
	name, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.Open(name)
	if err != nil {
		return err
	}
	defer program.Close()
	part, err := os.CreateTemp(filepath.Dir(file), ".redlatch-*") // several containers can share the directory
	if err != nil {
		return err
	}
	defer os.Remove(part.Name())
	_, err = io.Copy(part, program)
	if err := errors.Join(err, part.Chmod(0o755), part.Close()); err != nil {
		return err
	}
	return os.Rename(part.Name(), file)
}

// sharedKeys are the keys that all locks on a server depend on, in every release.
var sharedKeys = []string{"{redlatch}:guard", "{redlatch}:node", "{redlatch}:configurations"}

// tolerated reports whether the library reserves the name, but the command accepts the name as release 0.1.0 did.
func tolerated(name string) bool { return pool.IsHelperKey(name) && !slices.Contains(sharedKeys, name) }

// allowReservedName is an option that makes the library accept a tolerated name.
func allowReservedName(m *redlatch.Mutex) { dropin.Of(m).Settings.AnyName = tolerated(m.Name()) }

// warnOfReservedName writes a warning if the name is only tolerated.
func warnOfReservedName(out io.Writer, name string) {
	if tolerated(name) {
		fmt.Fprintf(out, "redlatch: warning: the name %q is reserved for a helper key: use another name\n", name)
	}
}

// protectHelperKey returns a *usageError if the key of l might be a helper key in use. Deleting such a key could reset
// the fencing tokens of another lock.
func protectHelperKey(l status.Lock) error {
	if pool.IsHelperKey(l.Name) && l.Verdict == status.Held && !status.NamesHolder(l.Owner) {
		return usageErrorf("%q is reserved for a helper key, and names no holder: use the name of the lock", l.Name)
	}
	return nil
}
