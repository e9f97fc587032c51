package main

import (
	"slices"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
)

// The library reserves the names of helper keys, but the drop-in accepts those names, as redsync does. Break must be able to
// release such a lock, and must never delete a real helper key.

// sharedKeys are the helper keys that all locks on a server depend on.
var sharedKeys = []string{"{redlatch}:guard", "{redlatch}:node", "{redlatch}:configurations"}

// allowReservedName is an option that makes the library accept a reserved name, unless the name is in sharedKeys.
func allowReservedName(m private.Mutex) {
	m.Terms().Redsync.AnyName = !slices.Contains(sharedKeys, m.Name())
}

// protectHelperKey returns a *usageError if the key of l might be a helper key in use. Deleting such a key could reset
// the fencing tokens of another lock.
func protectHelperKey(l status.Lock) error {
	if protocol.IsHelperKey(l.Name) && l.Verdict == status.Held && !status.NamesHolder(l.Owner) {
		return usageErrorf("%q is reserved for a helper key, and names no holder: use the name of the lock", l.Name)
	}
	return nil
}
