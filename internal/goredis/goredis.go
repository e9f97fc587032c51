// Package goredis contains the code that the drivers for all versions of go-redis share. It does
// not import go-redis. Instead, each driver describes its version of go-redis with a [Client].
//
// Go-redis differs from other client libraries in two ways. First, it sends a command again if it receives no reply. If
// the first attempt of a SET NX has acquired the lock, the second attempt fails because the key exists. To detect this,
// the driver counts how often each command is sent: see [mark]. Second, most versions keep waiting for a reply after
// the context is done. The driver therefore sends each command in a separate goroutine, and stops waiting for that
// goroutine when the context is done.
package goredis

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// A Client describes a client of one version of go-redis.
type Client struct {
	ID   any        // identifies the client
	Nil  error      // redis.Nil, the error for a nil reply
	Idle func() int // returns the number of idle connections

	// Command returns a command with the given arguments, and a function that sends the command and returns the reply.
	// The command uses the slice args itself, not a copy. If this version of go-redis supports cancellation, the send
	// function returns when ctx is done.
	//
	// The result cmd is nil if it is unsafe to access the command while go-redis is sending it. The driver then cannot
	// see whether the server refused an attempt, for example with a Redis Cluster redirection. It therefore assumes
	// that the server may have executed every attempt.
	Command func(ctx context.Context, args []any) (cmd Command, send func() (any, error))

	// Pipelined is like Command, for a client that sends the commands of all its users in shared pipelines. It receives
	// each SET NX and each script, except those of a [detour]. It is nil for other clients.
	Pipelined func(ctx context.Context, args []any) (send func() (any, error))

	// ClusterPipelines means that the client has such pipelines, even behind a wrapper, and uses a Redis Cluster.
	ClusterPipelines bool

	// Pipeline creates a pipeline. Of the two returned functions, the first appends a command and the second sends the
	// pipeline. Pipeline is nil if the client might use several servers.
	Pipeline func(ctx context.Context) (add func(args []any) Result, exec func() error)

	Subscribe Subscribe // nil if the client does not support subscriptions

	// Masters returns the current masters of a Redis Cluster. It is nil for other clients.
	Masters func(ctx context.Context) ([]Client, error)

	// Shards calls visit for each master of a Redis Cluster, or for each live server of a Ring, possibly from several
	// goroutines. It is nil for other clients.
	Shards func(ctx context.Context, visit func(Client)) error

	// Cluster means that the client follows the redirections of a Redis Cluster.
	Cluster bool

	Rehashes    bool // see [pool.Rehasher]
	Connections int  // see [pool.Limited]

	// Dial tests whether the server is reachable by opening a connection and closing it again. Dial may be nil.
	Dial func(ctx context.Context) error

	Connected func() bool // reports whether the client has a connection; may be nil

	// Own contains the clients that [driver.Unwrap] has found, if ID is a wrapper.
	Own []any
}

// Subscribe opens a connection and requests a subscription to the channel. If this version of go-redis supports
// cancellation, Subscribe returns when ctx is done.
type Subscribe func(ctx context.Context, channel string) (driver.PubSubConn, error)

// A Command is a *redis.Cmd. Err returns the error of the last attempt to send the command, or nil
// if go-redis has not stored this error. The driver clears the error at each attempt.
type Command interface {
	Err() error
	SetErr(error)
}

// A Result is a *redis.Cmd in a pipeline.
type Result interface{ Result() (any, error) }

// NewNode returns a node that sends each command on its own through the client c.
func NewNode(c Client) *driver.Node { return c.node(c.commander()) }

// NewBatchingNode is like [NewNode], but sends the commands of concurrent calls in pipelines if c supports them.
func NewBatchingNode(c Client) *driver.Node {
	if c.Pipeline == nil {
		return NewNode(c)
	}
	return c.node(driver.Batching(c.commander()))
}

// node returns a node that sends its commands through cm.
func (c Client) node(cm pool.Commander) *driver.Node {
	n := driver.NewSharingNode(c.ID, c.shared(), cm)
	n.Recovery.Use(append([]any{c.ID}, c.Own...)...)
	if c.Dial != nil && c.Connected != nil {
		n.Refused = func(ctx context.Context) error { return refusalsOf.Of(n.SharedClient()).check(ctx, &c) }
	}
	if c.Masters != nil {
		n.Masters = c.masters
	}
	return n
}

func (c Client) shared() any { return driver.SharedClient(c.ID, c.Own) }

func (c Client) commander() *commander { return &commander{c, driver.StateOf(c.shared())} }

// masters implements [driver.Masters].
func (c Client) masters(ctx context.Context) ([]pool.Subscriber, error) {
	clients, err := c.Masters(ctx)
	if err != nil {
		return nil, c.commander().explain(ctx, ctx, 0, 1, err)
	}
	masters := make([]pool.Subscriber, len(clients))
	for i, master := range clients {
		masters[i] = master.commander()
	}
	return masters, nil
}

type commander struct {
	client Client
	state  *driver.State
}

var (
	_ driver.Batcher = (*commander)(nil)
	_ pool.Rehasher  = (*commander)(nil)
	_ pool.Limited   = (*commander)(nil)
	_ pool.Detourer  = (*commander)(nil)
	_ pool.Starter   = (*commander)(nil)
)

// Rehashes implements [pool.Rehasher].
func (c *commander) Rehashes() bool { return c.client.Rehashes }

// Connections implements [pool.Limited].
func (c *commander) Connections() int { return c.client.Connections }

// Idle implements [pool.Commander]. To count its connections, a cluster client that has no slots yet waits for a server.
// Unless the client is known to have a single server, Idle therefore guesses until the first reply.
func (c *commander) Idle() int {
	if c.client.Connections == 0 && !c.state.Replied.Load() {
		return assumedIdle
	}
	return c.client.Idle()
}

const assumedIdle = 16

// reservedTime returns how much of the timeout to set aside, so that [commander.whyNotSent] has time to diagnose a
// connection failure. It returns 0 if Dial is nil, or if ctx will expire before the timeout does.
func (c *commander) reservedTime(ctx context.Context, timeout time.Duration) time.Duration {
	if end, ok := ctx.Deadline(); c.client.Dial == nil || ok && time.Until(end) <= timeout {
		return 0
	}
	return min(timeout/10, maxReserved)
}

// maxReserved is short, because a client with ContextTimeoutEnabled does not read a reply in the reserved time.
const maxReserved = 50 * time.Millisecond

// whyNotSent dials the server to find out why the client cannot connect. If it finds no reason within the given
// duration, it returns err. The extra dial is needed because go-redis hides the reason: it keeps dialling until the
// context is done, and then returns only the context's error.
func (c *commander) whyNotSent(ctx context.Context, left time.Duration, err error) error {
	if left == 0 || !isTimeout(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	_, reason := aside.Run(ctx, &c.state.Aside, nil, func() (any, error) { return nil, c.client.Dial(ctx) }, func(any) {})
	if reason != nil && !isTimeout(reason) {
		return reason
	}
	return err
}

// Subscribe implements [pool.Subscriber].
func (c *commander) Subscribe(ctx context.Context, channel string, subscribed func(), message func(payload string)) error {
	if c.client.Masters != nil {
		return driver.Masters(c.client.masters).Subscribe(ctx, &c.state.Aside, channel, subscribed, message)
	}
	if c.client.Subscribe == nil {
		return pool.ErrNoNotifications
	}
	open := func() (driver.PubSubConn, error) { return c.client.Subscribe(ctx, channel) }
	explain := func(err error) error { return c.explain(ctx, ctx, 0, 1, err) }
	return driver.Subscribe(ctx, &c.state.Aside, open, explain, subscribed, message)
}

var errNoAttempt = errors.New("go-redis returned neither a reply nor an error: check that MaxRetries is at least -1")
