package goredis

import (
	"context"

	"github.com/redlatch/redlatch/internal/driver"
)

// send implements [driver.Sender.Send].
func (c *commander) send(call *driver.Call) (reply any, resent bool, err error) {
	if c.client.Pipelined == nil || !driver.SetNXOrScript(call.Args) {
		return c.sendPastCancelledDials(call)
	}
	args := c.client.arguments(call.Args)
	if c.client.ClusterPipelines && severalKeys(args) {
		return c.sendAlone(call)
	}
	return c.transfer(call, c.client.Pipelined(&call.Context, args), nil)
}

// sendAlone is like send, but bypasses the pipelines of an AutoPipeliner.
func (c *commander) sendAlone(call *driver.Call) (reply any, resent bool, err error) {
	args, index := c.client.arguments(call.Args), 0
	if c.client.Direct {
		args, index = carrier(args)
		if index == 0 && c.gated(call) {
			addStamp(args, call)
		}
	}
	cmd, send := c.client.Command(&call.Context, args)
	var m *mark
	if index > 0 {
		m = newMark(&call.Outgoing, args, index)
		m.call, m.cmd, m.client = call, cmd, &c.client
	}
	return c.transfer(call, send, m)
}

// transfer sends a command with the given function. The mark of the command may be nil.
func (c *commander) transfer(call *driver.Call, send func() (any, error), m *mark) (reply any, resent bool, err error) {
	if !call.Begin() {
		return nil, false, context.Canceled
	}
	connected := c.Replied.Load()
	reply, err = send()
	c.leaveReplica(&call.Context, call.Args, err)
	r := c.conclude(reply, err, m, connected)
	return r.Reply, r.Resent, r.Err
}

// arguments returns the arguments of a command as go-redis receives them.
func (c *Client) arguments(args []any) []any {
	if c.ClusterPipelines {
		return withOneKey(conventional(args))
	}
	return conventional(args)
}
