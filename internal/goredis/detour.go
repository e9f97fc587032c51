package goredis

import (
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A detour sends the commands that look for a working connection. They do not wait behind a pipeline of an AutoPipeliner.
type detour struct {
	driver.Sender
	commander *commander
}

// Detour implements [protocol.Detourer].
func (c *commander) Detour() protocol.Commander {
	d := &detour{c.Sender, c}
	d.Send = c.atHome(c.sendAlone)
	return d
}

// Idle implements [protocol.Commander].
func (d *detour) Idle() int { return d.commander.Idle() }

// sendAlone sends a command outside the pipelines of an AutoPipeliner.
func (c *commander) sendAlone(call *driver.ClientCall) (reply any, resent bool, err error) {
	send, m := c.prepareAlone(call)
	return c.callClient(call, send, m)
}
