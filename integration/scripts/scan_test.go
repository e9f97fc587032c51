package scripts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// A patchedScripts runs each script after a text that defines the function refusal. The script receives the result of
// refusal(key) as an error, unless that result is nil or false.
type patchedScripts struct {
	protocol.Commander
	refusal string
}

const withRefusals = `
local redis = setmetatable({}, { __index = real })
function redis.pcall(command, key, ...)
	if not key then
		return real.pcall(command)
	end
	local err = command ~= 'PUBLISH' and command ~= 'PUBSUB' and refusal(key)
	return err and { err = err } or real.pcall(command, key, ...)
end
function redis.call(...)
	local reply = redis.pcall(...)
	if type(reply) == 'table' and reply.err then
		error(reply.err)
	end
	return reply
end
`

func (p patchedScripts) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	if text := scriptText(args); text != "" {
		args = slices.Concat([]any{"EVAL", "local real = redis\n" + p.refusal + withRefusals + text}, args[2:])
	}
	return p.Commander.Do(ctx, timeout, args...)
}

// A scan leaves out only the keys that are not the user's or not yet the server's. Any other refusal would hide locks.
func TestScanWithADeniedKey(t *testing.T) {
	for refusal, want := range map[string]error{
		"NOPERM No permissions to access a key":                                                                  nil,
		"ERR ACL failure in script: No permissions to access a key":                                              nil,
		"The user executing the script can't access at least one of the keys mentioned in the command arguments": nil,
		"ERR Script attempted to access a non local key in a cluster node":                                       nil,
		"ERR Attempted to access a non local key in a cluster node":                                              nil,
		"ERR script tried accessing undeclared key, key: denied":                                                 protocol.ErrUnsupported,
	} {
		inVirtualTime(t, func(w *world) {
			w.Set("allowed", "holder")
			w.Set("denied", "holder")
			denies := fmt.Sprintf("local function refusal(key) return key == 'denied' and %q end", refusal)
			var names []string
			err := protocol.NewRedis(patchedScripts{w.node.Commander(), denies}).Scan(w.Context(), protocol.Request{}, func(page []protocol.Entry) {
				for _, e := range page {
					names = append(names, e.Name)
				}
			})
			if !errors.Is(err, want) || err == nil && !slices.Equal(names, []string{"allowed"}) {
				w.Errorf("%s: got %q, %v, want the error %v", refusal, names, err, want)
			}
		})
	}
}
