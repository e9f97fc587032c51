package goredis

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
)

// Go-redis dials for about 0.4 s before it reports that a server is down, and hides the reason from a command that ends
// earlier. The driver therefore dials once for all commands. The result explains their errors, but ends no command.

// DialWith returns the [Client.Dial] for the options of a client, or nil if they have no dialer.
func DialWith(dialer func(ctx context.Context, network, address string) (net.Conn, error), network, address string) func(context.Context) error {
	if dialer == nil {
		return nil
	}
	return func(ctx context.Context) error {
		conn, err := dialer(ctx, network, address)
		if err == nil {
			conn.Close()
		}
		return err
	}
}

// tryToConnect implements [driver.Sender.Overdue].
func (c *commander) tryToConnect(ctx context.Context) {
	if c.connected() {
		return
	}
	c.Trial.Begin(ctx, c.dial)
}

// down implements [traits.Traits.Down].
func (c *commander) down(ctx context.Context) error {
	if c.Overdue == nil || c.connected() || c.Trial.SucceededWithin(time.Second) { // go-redis can take that long to dial again
		return nil
	}
	if driver.PoolClosed(c.client.ID) || slices.ContainsFunc(c.client.Own, driver.PoolClosed) {
		return nil
	}
	return c.Trial.Run(ctx, c.dial)
}

// dial returns why the server accepts no connection, or nil.
func (c *commander) dial(ctx context.Context) error {
	err := c.client.Dial(ctx)
	var network net.Error
	if errors.As(err, &network) && network.Timeout() { // says no more than the timeout of a command
		return nil
	}
	return err
}

// connected reports whether the client might have a connection. If the client cannot tell, a failed dial must not count as
// proof that a command was never sent.
func (c *commander) connected() bool { return driver.Or(c.client.Connected, true) }

// dialError returns why the client has no connection, or nil.
func (c *commander) dialError() error {
	if c.Overdue == nil || c.connected() {
		return nil
	}
	return c.Trial.Err()
}

// failedToDial reports whether err has ended a command while the client was unable to connect.
func (c *commander) failedToDial(err error) bool {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return driver.DialFailed(err) || c.dialError() != nil
	}
	return driver.DialFailed(err)
}
