package goredis

import (
	"context"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A Client describes a client of one version of go-redis.
type Client struct {
	ID   any        // identifies the client
	Nil  error      // redis.Nil, the error for a nil reply
	Idle func() int // returns the number of idle connections

	// Command returns a command with the given arguments, and a function that sends the command and returns the reply.
	// The command uses the slice args itself, not a copy.
	Command Prepare

	// Direct means that Command passes the arguments of a SET NX or a script straight to go-redis, which writes them once
	// for each attempt. Only then does the driver use the result cmd, and count the attempts.
	Direct bool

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

	CancelCloses bool // see [driver.Sender]
	Connections  int  // see [protocol.Limited]

	// Dial opens a connection to the only server, and closes it again. Connected reports whether the client has a
	// connection. Dial may be nil.
	Dial      func(ctx context.Context) error
	Connected func() bool

	// Own contains the clients that [driver.Unwrap] has found, if ID is a wrapper.
	Own []any
}

// Prepare is the type of [Client.Command].
type Prepare func(ctx context.Context, args []any) (cmd Command, send func() (any, error))

// Subscribe opens a connection and requests a subscription to the channel.
type Subscribe func(ctx context.Context, channel string) (driver.PubSubConn, error)

// A Command is a *redis.Cmd. Err returns the error of the last attempt to send the command, or nil
// if go-redis has not stored this error. The driver clears the error at each attempt.
type Command interface {
	Err() error
	SetErr(error)
}

// A Result is a *redis.Cmd in a pipeline.
type Result interface{ Result() (any, error) }

// masters implements [driver.Masters].
func (c Client) masters(ctx context.Context) ([]protocol.Subscriber, error) {
	clients, err := c.Masters(ctx)
	if err != nil {
		return nil, c.commander().explain(1, err)
	}
	masters := make([]protocol.Subscriber, len(clients))
	for i, master := range clients {
		masters[i] = master.commander()
	}
	return masters, nil
}
