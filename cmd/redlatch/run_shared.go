//go:build unix

package main

import (
	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch/internal/protocol"
)

// sharedHelp is the part of the manual of redlatch run about --shared.
const sharedHelp = `With --shared, the command is a reader. Any number of readers run at the same
time, but never together with a writer, which is any other holder. A reader
waits behind a writer that began to wait earlier, and with -n it then fails.
Readers have no fencing token, cannot use --permits or --min-hold, and need the
command TIME on the servers.`

// An exclusive flag overrides an earlier --shared, as in flock(1).
type exclusive struct {
	pflag.Value
	shared *bool
}

// Set implements [pflag.Value].
func (e exclusive) Set(text string) error {
	err := e.Value.Set(text)
	if e.String() == "true" {
		*e.shared = false
	}
	return err
}

// checkShared returns a *usageError if --shared conflicts with another flag, or with the name of the lock.
func (f *runFlags) checkShared(name string) error {
	switch {
	case !f.shared:
	case f.permits > 1:
		return usageErrorf("--shared cannot be combined with --permits %d: leave out one of them", f.permits)
	case f.minHold > 0:
		return usageErrorf("--shared cannot be combined with --min-hold %v: leave out one of them", &f.minHold)
	case !protocol.HasHelperKeys(name):
		return usageErrorf("--shared does not support this name: use at most 1024 bytes, and braces only for a hash tag such as {user}")
	}
	return nil
}
