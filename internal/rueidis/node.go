// Package rueidis contains the code that the drivers for rueidis and for its fork valkey-go share.
// It imports neither library.
//
// Both libraries send all commands through a few connections, and match replies to commands by their order. When a
// caller stops waiting, the library can therefore discard the reply and keep the connection open. Both libraries open a
// connection only when a command needs it.
package rueidis

import (
	"context"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A Client describes a client of either library.
type Client struct {
	ID      any  // identifies the client
	Cluster bool // the client is connected to a Redis Cluster

	// Do sends one command. It returns the reply in the form that the library's method ToAny uses. If the "last" flag
	// is set, Do makes the server close the connection after the reply.
	Do func(ctx context.Context, args []any, last bool) (any, error)

	// DoBlocking is like Do, but marks the command as blocking. The client then sends the command on a connection of its
	// own, and closes that connection if ctx ends first. DoBlocking may be nil.
	DoBlocking func(ctx context.Context, args []any, last bool) (any, error)

	// DoAll sends the commands in one write, and returns one result for each command.
	DoAll func(ctx context.Context, commands [][]any) []driver.Result

	Dedicate Dedicate // nil if the client does not support subscriptions

	// Nodes returns the known masters and replicas of a Redis Cluster. It is nil for other clients.
	Nodes func() []Client

	// Servers is like Nodes, but also returns the address of each server.
	Servers func() map[string]Client

	// Own contains the clients that [driver.Unwrap] has found in ID.
	Own []any

	// Hidden means that ID is a wrapper that hides its client, or has several. DoBlocking then does not support "last".
	Hidden bool

	wrapped bool // Do calls the methods of a wrapper, which DoBlocking would bypass
}

// NewNode returns a node that sends each command on its own through the client c.
func NewNode(c Client) *driver.Node {
	cm := newCommander(c)
	return cm.node(cm)
}

// NewBatchingNode is like [NewNode], but sends the commands of concurrent calls in batches.
func NewBatchingNode(c Client) *driver.Node {
	if c.Cluster { // no batching, because the commands might have to go to different servers
		return NewNode(c)
	}
	cm := newCommander(c)
	return cm.node(driver.Batching(cm, cm.State))
}

// node returns a node that sends its commands through front, which is c or passes them to c.
func (c *commander) node(front protocol.Commander) *driver.Node {
	n := driver.NewNode(c.client.ID, c.shared, c.State, front)
	n.Known = len(c.client.Own) > 0
	n.Client.Multiplexes = true
	n.Client.Spreads = c.client.Cluster
	n.Client.Down = c.down
	if c.client.Nodes != nil {
		n.Masters = c.masters
	}
	return n
}

// down implements [traits.Traits.Down]. After a failed dial, a closed client of rueidis would connect again for a command. A
// wrapper may have replaced its closed client, so only a command tells whether it works.
func (c *commander) down(context.Context) error {
	isBare := len(c.client.Own) == 1 && c.client.Own[0] == c.client.ID
	if !isBare || c.isOpen() {
		return nil
	}
	return pool.ErrClientClosed
}

type commander struct {
	driver.Sender
	client Client
	shared any // see [protocol.Sharer]

	uncounted   atomic.Bool // the client may have sent an acquire more than once
	clusterNode bool        // the server is a master or a replica of a Redis Cluster
}

var (
	_ driver.Batcher    = (*commander)(nil)
	_ protocol.Detourer = (*commander)(nil)
)

func newCommander(client Client) *commander {
	c := &commander{client: client, shared: driver.SharedClient(client.ID, client.Own)}
	c.State, c.Send = driver.StateOf(c.shared), c.send
	return c
}

// HidesResends implements [driver.Batcher].
func (c *commander) HidesResends() bool { return c.uncounted.Load() }

// usualConnections is the most connections that a client shares between its commands by default. The option
// PipelineMultiplex can increase that number, but the client detects most closed connections by itself.
const usualConnections = 4

// Idle implements [protocol.Commander]. Clients do not report their number of connections, so Idle assumes the default.
func (c *commander) Idle() int { return usualConnections }

// Words splits a command into the words before the key, the key, and the words after the key. In a Redis Cluster, the
// clients need the key to find the server. If the command has no key, the first result contains all words. If the
// command has several keys, the second result contains only the first key. This key is enough, because a Redis Cluster
// requires all keys of a command to be on the same server.
func Words(args []any) (before, keys, after []string) {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = driver.Text(arg)
	}
	if i := key(words); i > 0 && i < len(words) {
		return words[:i], words[i : i+1], words[i+1:]
	}
	return words, nil, nil
}

// key returns the index of the first key in a command, or 0 if the command has no key.
func key(words []string) int {
	switch words[0] {
	case "GET", "SET", "DEL", "PTTL":
		return 1
	case "EVAL", "EVALSHA":
		if len(words) > 2 && words[2] != "0" {
			return 3
		}
	}
	return 0
}
