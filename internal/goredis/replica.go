package goredis

import (
	"context"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/driver"
)

// dropsConnection reports whether both go-redis 8 and 9 close the connection after err. Go-redis 8 does not
// recognize a READONLY error in the wording of Redis 6 for scripts.
func (c Client) dropsConnection(err error) bool {
	refusal := c.refusal(err)
	return refusal != nil && strings.HasPrefix(refusal.Error(), "READONLY ")
}

// leaveReplica makes go-redis close its connection to a replica, if the command args has failed with a READONLY error
// that go-redis might have missed. Go-redis recognizes the reply to the next write, which by default uses the same connection.
func (c *commander) leaveReplica(ctx context.Context, args []any, err error) {
	if driver.ReadOnly(c.client.refusal(err)) && !c.client.dropsConnection(err) && !c.Paused() {
		_, send := c.client.Command(ctx, conventional(driver.EmptyWrite(args)))
		send()
	}
}

// leaveReplicaInPipeline is like leaveReplica for a pipeline, whose connection go-redis judges by the first reply alone.
// Pipelines can have their own pool of connections, which only another pipeline reaches.
func (c *commander) leaveReplicaInPipeline(ctx context.Context, commands []*driver.Outgoing, results []driver.Result) {
	i := slices.IndexFunc(results, func(r driver.Result) bool { return driver.ReadOnly(r.Err) })
	if i >= 0 && !c.client.dropsConnection(results[0].Err) && !c.Paused() {
		add, exec := c.client.Pipeline(ctx)
		add(conventional(driver.EmptyWrite(commands[i].Args)))
		exec()
	}
}
