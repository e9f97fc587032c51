package goredis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A detour sends the commands that look for a working connection.
//
// Without ContextTimeoutEnabled, go-redis keeps a command that has timed out on its connection until ReadTimeout. Such
// commands would fill the client's pool before they have tried all dead connections. Once a detour has timed out, the
// next one therefore closes the remaining idle connections, so that the client dials.
type detour struct{ commander *commander }

// Detour implements [pool.Detourer].
func (c *commander) Detour() pool.Commander { return detour{c} }

// unknownShare is how many idle connections the detours may occupy if the size of the client's pool is unknown. That is
// less than the default size of the pool for one server of a Redis Cluster.
const unknownShare = 3

// Idle implements [pool.Commander]. It returns only as many connections as leave room for a new one.
func (d detour) Idle() int {
	if size := d.commander.client.Connections; size > 0 {
		return min(d.commander.Idle(), (size+1)/2)
	}
	return min(d.commander.Idle(), unknownShare)
}

// Do implements [pool.Commander].
func (d detour) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	c := d.commander
	replies := c.replies.Load()
	reply, resent, err = c.do(ctx, timeout, args, true)
	if errors.Is(err, pool.ErrNoAnswer) && c.replies.Load() == replies {
		c.stuck.Store(true)
	}
	return reply, resent, err
}

// errDiscard matches context.Canceled, which circuit breakers usually do not count as a failure.
var errDiscard = fmt.Errorf("go-redis: closing an idle connection, because the server is silent: %w", context.Canceled)

// A discard is an argument that cannot be written. Go-redis then closes the connection without waiting for the server.
type discard struct{}

func (discard) MarshalBinary() ([]byte, error) { return nil, errDiscard }
func (discard) String() string                 { return "" }

// discardIdle closes the idle connections to the server of the command args.
func (c *commander) discardIdle(ctx context.Context, args []any) {
	for idle := c.client.Idle(); idle > 0; {
		command := probe(args)
		command[2] = discard{}
		_, send := c.client.Command(ctx, command)
		_, err := send()
		before := idle
		if idle = c.client.Idle(); !errors.Is(err, errDiscard) || idle >= before {
			return
		}
	}
}
