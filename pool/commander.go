package pool

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/nilable"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A Commander sends commands to one Redis server. It is safe for concurrent use. Test it with pooltest.RunCommander.
type Commander interface {
	// Do sends a command, whose name is the first argument. Each argument is a string or an
	// int64. The reply is nil, an int64, a string, or a []any of such replies. The result
	// "resent" reports whether the client library may have sent the command more than once.
	//
	// Do returns when ctx is done, or after the timeout unless that is 0, and sends nothing
	// later. Its error is a *ServerError for an error reply. Otherwise, it matches the error
	// of ctx, ErrNoAnswer, ErrNotSent, ErrClosed or ErrClientClosed, whichever of them apply.
	//
	// If an error reply contains READONLY, even in its middle, the server has become a replica.
	// Do then closes the connection, and returns a *ServerError whose Err matches ErrClosed.
	Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error)

	// Idle returns the number of idle connections. After ErrClosed, a Pool tries each of them.
	Idle() int
}

// A Subscriber is a Commander that can receive notifications. With other Commanders, waiting calls poll.
type Subscriber interface {
	Commander

	// Subscribe subscribes to a channel on a connection of its own. It calls subscribed after
	// the server's confirmation, and then message for each message. These calls run one at a
	// time, in order, and never after Subscribe has returned.
	//
	// Subscribe blocks until ctx is done or the connection breaks, and notices a dead connection
	// within a minute. It closes the connection, and returns an error like those of Do.
	Subscribe(ctx context.Context, channel string, subscribed func(), message func(payload string)) error
}

// NewRedis returns a Pool that sends its commands through c, or nil if c is nil.
func NewRedis(c Commander) Pool {
	if nilable.IsNil(c) {
		return nil
	}
	return protocol.NewRedis(c)
}
