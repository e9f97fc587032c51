package protocol

import (
	"context"
	"errors"
	"time"
)

// ErrClosed is returned by a [Commander], possibly wrapped, if the server has closed the connection
// before a reply was read. The command may or may not have taken effect. The next call uses another
// connection.
var ErrClosed = errors.New("the server closed the connection")

// A Commander sends commands to a Redis server. A driver for a client library implements only this
// interface, and optionally [Subscriber].
type Commander interface {
	// Do sends a command and returns the reply. The first argument is the name of the command. Each
	// argument is a string or an int64. The reply is nil, an int64, a string, or a []any of such
	// replies.
	//
	// Do returns when ctx is done or timeout has passed, whichever is first. A timeout of 0 means
	// no timeout. Once ctx is done, the client library should not send the command again.
	//
	// If the server has replied with an error, Do returns a [*ServerError]. Other errors show why
	// there was no reply. The error matches [ErrNotSent] if the command was not sent, and
	// [ErrClosed] if the connection was closed. It matches [ErrNoAnswer] if the timeout has passed,
	// and the context's error if ctx is done.
	//
	// A READONLY reply means that the server has become a replica. Do then closes the connection,
	// since a new one might reach the new master, and returns a [*ServerError] that also matches
	// ErrClosed.
	//
	// The boolean result reports whether the client library may have sent the command more than
	// once. Some libraries send a command again if no reply arrives. The reply to the second
	// attempt may then depend on the effect of the first attempt. An error reply always belongs to
	// the last attempt.
	Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error)

	// Idle returns the number of idle connections. The server may have closed all of them, so Ask
	// may have to retry a command that many times.
	Idle() int
}

// A Subscriber is a Commander that can also subscribe to a channel.
type Subscriber interface {
	Commander

	// Subscribe subscribes to a channel. It runs the first callback once the server has confirmed
	// the subscription, and then passes each message to the second callback. The callbacks run one
	// at a time and in order, and never after Subscribe has returned.
	//
	// Subscribe must not share its connection with the Do method. Subscribe detects a dead
	// connection within a minute.
	//
	// Subscribe blocks until ctx is done or the connection breaks, and returns the reason. It
	// returns a [*ServerError] if the server refuses the subscription. Subscribe closes the
	// connection before it returns.
	Subscribe(ctx context.Context, channel string, subscribed func(), message func(payload string)) error
}

// A Starter is a [Commander] whose commands can outlast the call that has sent them. With a Starter, a Locker needs
// neither a goroutine nor further timers for a request that the server answers promptly.
type Starter interface {
	Commander

	// Start sends a command like Do, but waits only until ctx is done or the time "wait" has passed, which is shorter
	// than the timeout. Start returns the reply if the command has succeeded by then, and was sent only once.
	//
	// In all other cases, Start returns a function, which the caller calls exactly once. Until then, the command goes on
	// even if ctx is cancelled.
	Start(ctx context.Context, timeout, wait time.Duration, args []any) (reply any, finish Finish)
}

// A Finish function waits for the command of [Starter.Start], and returns what [Commander.Do] would have returned. Its
// context has the values and the deadline of the context of Start.
type Finish func(context.Context) (reply any, resent bool, err error)

// An ownDriver is a Commander of this project's drivers.
type ownDriver interface {
	// HidesResends reports whether the client might send a command twice although Do does not report that.
	HidesResends() bool

	// ReadTimeout returns how long the client waits for a reply before it might send the command again.
	ReadTimeout() time.Duration

	// Pause records that new connections have not helped a command. Paused then returns true for a while.
	Pause()
	Paused() bool
}
