package goredis

import (
	"cmp"
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
)

// DoAll implements [driver.Batcher].
func (c *commander) DoAll(ctx context.Context, timeout time.Duration, commands []*driver.Outgoing) []driver.Result {
	bounded, cancel := driver.WithTimeout(ctx, timeout)
	defer cancel()
	add, exec := c.client.Pipeline(bounded)
	cmds, marks := make([]Result, len(commands)), make([]*mark, len(commands))
	for i, command := range commands {
		if !command.Begin() {
			continue
		}
		args, index := carrier(conventional(command.Args))
		if index > 0 {
			marks[i] = newMark(command, args, index)
		}
		cmds[i] = add(args)
	}
	connected := c.Replied.Load()
	failure := exec()
	results := make([]driver.Result, len(cmds))
	for i, cmd := range cmds {
		if cmd == nil {
			continue
		}
		reply, err := cmd.Result()
		if reply == nil { // if a hook rejects the pipeline, only exec returns the error
			err = cmp.Or(err, failure)
		}
		results[i] = c.conclude(reply, err, marks[i], connected)
	}
	c.leaveReplicaInPipeline(bounded, commands, results)
	return results
}
