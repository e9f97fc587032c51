package rueidis

import (
	"context"
	"errors"
	"sync"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A detour sends commands while the client's shared connections are silent. The client needs more than ten seconds to
// notice that such a connection is dead, so a detour uses a connection for blocking commands. By default, the client
// would keep these connections for ever.
type detour struct {
	driver.Sender
	commander *commander
}

// Detour implements [protocol.Detourer].
func (c *commander) Detour() protocol.Commander {
	d := &detour{c.Sender, c}
	if c.client.DoBlocking != nil && !c.client.wrapped {
		d.Send = d.send
	}
	return d
}

// Idle implements [protocol.Commander]. Connections of detours are closed before a gateway would drop them.
func (d *detour) Idle() int { return 0 }

// send implements [driver.Sender.Send].
func (d *detour) send(call *driver.ClientCall) (reply any, resent bool, err error) {
	if !d.Spares.Take(&call.Context) {
		return nil, false, protocol.NotSent(context.Canceled)
	}
	free := sync.OnceFunc(d.Spares.Free)
	defer free()
	if !call.Begin() {
		return nil, false, protocol.NotSent(context.Canceled)
	}
	values, closing := context.WithoutCancel(&call.Context), noOp(call.Args)
	ctx, cancel := context.WithCancel(values)
	defer cancel()
	call.Context.OnGivenUp(func() {
		free()
		cancelLater(call, cancel)
	})
	r := d.commander.attempt(ctx, d.commander.client.DoBlocking, call)
	if r.Err == nil || errors.As(r.Err, new(*pool.ServerError)) {
		d.Spares.Put(func() { d.closeSpare(values, closing) })
	}
	return r.Reply, false, r.Err
}

// closeSpare closes an idle connection to the server of the given command. If the server does not answer, the timeout
// closes the connection. The connection of a hidden client stays open, and serves the next detour.
func (d *detour) closeSpare(ctx context.Context, args []any) {
	if d.commander.client.Hidden {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, driver.ConnectTime)
	defer cancel()
	driver.Try(func() { d.commander.client.DoBlocking(ctx, args, true) })
}
