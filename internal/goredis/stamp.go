package goredis

import (
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/scope"
)

// A stamp takes the place of the expiry of a renewal, and shows when go-redis has a connection for that command. It works
// like a [mark], but counts no attempts.
type stamp struct{ standIn }

// gated reports whether a call is a renewal that may have passed a gate. Only a client with a known limit has one.
func (c *commander) gated(call *driver.ClientCall) bool {
	return c.client.Connections > 0 && scope.IsRenewal(&call.Context)
}

// addStamp replaces the expiry in the arguments of a call by a stamp, if the command has an expiry.
func addStamp(args []any, call *driver.ClientCall) {
	if i := indexOfExpiry(args); i >= 0 {
		args[i] = &stamp{standIn{original: args[i], call: call}}
	}
}

// MarshalBinary implements encoding.BinaryMarshaler.
func (s *stamp) MarshalBinary() ([]byte, error) {
	s.call.Connected()
	return s.bytes(), nil
}

// poolUse implements a trait. If marks do not reach the connections, stamps do not either. Stamps also miss the
// commands that dial, and these commands fill the pool of a client that has no connection.
func (c *commander) poolUse() (time.Duration, bool) {
	return c.Usage.Busy(), !c.HidesResends() && c.connected()
}
