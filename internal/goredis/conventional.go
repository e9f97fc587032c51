package goredis

import (
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
)

// arguments returns the arguments of a command as go-redis receives them.
func (c *Client) arguments(args []any) []any {
	if c.ClusterPipelines {
		return withOneKey(conventional(args))
	}
	return conventional(args)
}

// conventional returns a copy of a command in the form that the methods of go-redis produce. Hooks rely on this form to
// find the keys: the name is in lower case, and the number of a script's keys is an int. Hooks may edit the copy.
func conventional(args []any) []any {
	if milliseconds, ok := driver.SetNX(args); ok {
		return []any{"set", args[1], args[2], "px", milliseconds, "nx"}
	}
	args = append(make([]any, 0, len(args)+1), args...) // with room for a mark
	if keys, ok := driver.Script(args); ok {
		args[2] = keys
	}
	if args[0] == "EVALSHA" {
		args[0] = "evalsha" // saves two allocations for the most frequent command
	} else {
		args[0] = strings.ToLower(driver.Text(args[0]))
	}
	return args
}
