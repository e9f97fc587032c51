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

// A Commander sends commands to a Redis server. It has the methods of pool.Commander, which states their contract.
type Commander interface {
	Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error)
	Idle() int
}

// A Subscriber is a Commander that can also subscribe to a channel. It has the methods of pool.Subscriber.
type Subscriber interface {
	Commander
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
