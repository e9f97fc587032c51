package driver

import (
	"context"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
)

// A Node is a [protocol.Redis] whose ID method returns the underlying Redis client.
type Node struct {
	*protocol.Redis
	client, shared any

	Masters  Masters // nil unless the client can subscribe to the masters of a Redis Cluster
	Recovery Recovery
	Known    bool          // the client is one of its library, and not a mock that may know only SET NX
	Client   traits.Traits // NewNode sets Starter and Late, and the driver sets the other fields
}

var (
	_ protocol.Bounded    = (*Node)(nil)
	_ protocol.Identified = (*Node)(nil)
	_ protocol.Idler      = (*Node)(nil)
	_ protocol.Sharer     = (*Node)(nil)
	_ protocol.Sized      = (*Node)(nil)
	_ traits.Pool         = (*Node)(nil)
)

// NewNode returns a node that sends its commands through c. The second argument comes from [SharedClient], and the third
// from [StateOf]. The methods of c must return when their context is done or their timeout has passed.
func NewNode(client, shared any, state *State, c protocol.Commander) *Node {
	n := &Node{Redis: protocol.NewRedisWithRefusals(c, &state.Refusals), client: client, shared: shared}
	n.Recovery.Share(state)
	n.Client.Late = state
	n.Client.Starter = n
	return n
}

// Ask implements [pool.Pool].
func (n *Node) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	n.adapt(&req)
	return n.Recovery.Ask(ctx, req, n.Redis.Ask)
}

// adapt removes from req what the client might not support.
func (n *Node) adapt(req *protocol.Request) {
	if !n.Known {
		req.Look, req.Identifies = "", false
	}
}

// Listen implements [protocol.Listener].
func (n *Node) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	if n.Masters == nil {
		return n.Redis.Listen(ctx, inbox, up, handed)
	}
	return protocol.NewRedis(&fanOut{masters: n.Masters}).Listen(ctx, inbox, up, handed)
}

// Traits implements [traits.Pool].
func (n *Node) Traits() traits.Traits { return n.Client }

// SharedClient implements [protocol.Sharer].
func (n *Node) SharedClient() any { return n.shared }

// PoolSize implements [protocol.Sized].
func (n *Node) PoolSize() int { return n.Recovery.PoolSize }

// Bounded implements [protocol.Bounded].
func (n *Node) Bounded() bool { return true }

// ID implements [protocol.Identified]. Two nodes have the same ID if they use the same client.
func (n *Node) ID() any { return n.client }
