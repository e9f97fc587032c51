package goredis

import (
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
)

// While a Redis Cluster moves a slot, it refuses commands with several keys with TRYAGAIN. If that is the first reply of a
// pipeline, go-redis sends the whole pipeline again, and other commands of the program run twice. Such commands must
// therefore stay out of shared pipelines.

// severalKeys reports whether a command is a script with more than one key.
func severalKeys(args []any) bool {
	keys, _ := driver.Script(args)
	return keys > 1
}

// sendPipelined sends a SET NX or a script through the pipelines of an AutoPipeliner, unless it must stay out of them.
func (c *commander) sendPipelined(call *driver.ClientCall) (reply any, resent bool, err error) {
	args := c.client.arguments(call.Args)
	if c.client.ClusterPipelines && severalKeys(args) {
		return c.sendAlone(call)
	}
	return c.callClient(call, c.client.Pipelined(&call.Context, args), nil)
}

var handover = protocol.Scripts()["handover"]

// withOneKey returns a [conventional] release in the form with a single key: see uncontended.lua. It returns other commands
// unchanged. That includes a release that also leaves the queue, because its caller must learn whether it has.
func withOneKey(args []any) []any {
	if len(args) != 9 || args[1] != handover.Hash && args[1] != handover.Text || strings.Contains(driver.Text(args[6]), "leave") {
		return args
	}
	suffix, ok := strings.CutPrefix(driver.Text(args[4]), driver.Text(args[3]))
	if ok {
		copy(args[4:], args[5:])
		args[2], args[8] = 1, suffix
	}
	return args
}
