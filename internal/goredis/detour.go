package goredis

import (
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// A detour sends the commands that look for a working connection. They do not wait behind a pipeline of an AutoPipeliner.
type detour struct {
	driver.Sender
	commander *commander
}

// Detour implements [pool.Detourer].
func (c *commander) Detour() pool.Commander {
	d := &detour{c.Sender, c}
	d.Send = c.atHome(c.sendAlone)
	return d
}

// Idle implements [pool.Commander].
func (d *detour) Idle() int { return d.commander.Idle() }

// sendAlone sends a command outside the pipelines of an AutoPipeliner.
func (c *commander) sendAlone(call *driver.ClientCall) (reply any, resent bool, err error) {
	send, m := c.prepareAlone(call)
	return c.callClient(call, send, m)
}
