package goredis

import (
	"context"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
)

// dropsConnection reports whether every version of go-redis closes the connection after err. Older versions do not
// recognize a READONLY error in the wording of Redis 6 for scripts.
func (c Client) dropsConnection(err error) bool {
	refusal := c.refusal(err)
	return refusal != nil && strings.HasPrefix(refusal.Error(), "READONLY ")
}

// leaveReplica makes go-redis close its connection to a replica, if the command args has failed with a READONLY error
// that go-redis might have missed.
func (c *Client) leaveReplica(ctx context.Context, args []any, err error) {
	if err != nil && driver.ReadOnly(c.refusal(err)) && !c.dropsConnection(err) {
		_, send := c.Command(ctx, probe(args))
		send()
	}
}

// leaveReplicaInPipeline is like leaveReplica for a pipeline, whose connection go-redis judges by the first reply alone.
// Pipelines can have their own pool of connections, which only another pipeline reaches.
func (c Client) leaveReplicaInPipeline(ctx context.Context, commands []*driver.Batched, results []driver.Result) {
	i := slices.IndexFunc(results, func(r driver.Result) bool { return driver.ReadOnly(r.Err) })
	if i >= 0 && !c.dropsConnection(results[0].Err) {
		add, exec := c.Pipeline(ctx)
		add(probe(commands[i].Args))
		exec()
	}
}

// probe returns a write that has no effect, for the key of the command args. A master rejects the contradictory options.
// A replica replies with a plain READONLY error, and go-redis then closes the connection. By default, the probe uses the
// connection that was used last.
func probe(args []any) []any {
	var key any = ""
	if keys, ok := driver.Script(args); ok && keys > 0 {
		key = args[3]
	} else if _, ok := driver.SetNX(args); ok {
		key = args[1]
	}
	return []any{"set", key, "", "nx", "xx"}
}
