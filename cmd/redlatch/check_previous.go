package main

import (
	"slices"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/display"
)

// previousHelp is the help text for --previous.
const previousHelp = `Moving to other servers:

A lock can outlive its process, for example with --min-hold. Before the last
step of a move, pass the new servers in --redis, and the servers before the
whole move in --previous. The report then has an error for each lock that is
held on the previous servers, but would not exclude a client of the new ones.
It also tells how long to wait. Permits and readers count too. Another error
names the clients whose list of servers might conflict with --redis.

Each named string key with an expiry counts as a lock, so name only your locks.
A key without an expiry causes a note. Check also judges every lock of redlatch
in the database, whatever its name or its service, so that a typo hides none. If
the user may not scan all keys, the report has a warning instead.

With --previous, check needs a NAME, and the permission +scan for a NAME that
ends in *. It rejects two equal lists, and fails if it cannot read the locks on
a majority of each list.

The password, the certificates and the node timeout apply to both lists. A
server in both lists uses its settings in --redis, but needs its database,
master_name or cluster=true in --previous too. This flag has no variable.`

// checkMovedNames returns a *usageError for names with which --previous would miss the locks that the user means.
func checkMovedNames(names []string) error {
	if len(names) == 0 || slices.Contains(names, "") {
		return usageErrorf("--previous cannot look for locks without a name: add the names of your locks, or a prefix such as 'app:*'")
	}
	for _, name := range names {
		if prefix, rest, _ := strings.Cut(name, "*"); rest != "" {
			return usageErrorf("--previous cannot look for %s, because only a final * is a wildcard: use %s", display.Quoted(name), display.Quoted(prefix+"*"))
		}
	}
	return nil
}

// previousServers returns the servers of --previous, or nil without that flag. Its error is a *usageError.
func (c *connection) previousServers(access servers.Access) (*servers.Configuration, error) {
	if len(c.previous) == 0 {
		return nil, nil
	}
	for _, list := range c.previous {
		if servers.Trim(list) == "" {
			return nil, usageErrorf("--previous is empty: name the servers before the move, such as localhost:6379")
		}
	}
	access.OnCommandLine = true
	previous, err := servers.NewPrevious(servers.JoinLists(c.previous), access)
	return previous, flagError("--previous", err)
}
