package driver

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A Node is a [pool.Redis] whose ID method returns the underlying Redis client.
type Node struct {
	*pool.Redis
	client, shared any
	state          *State

	Masters  Masters // nil unless the client can subscribe to the masters of a Redis Cluster
	Recovery Recovery
	Several  bool // see Spreads
	KeepsOne bool // see KeepsOneConnection
	Pooled   bool // see HasQueue

	DialError      func() error  // see Obstacle; may be nil
	CountCheckouts func() uint32 // see Checkouts; called only if the result of Connections is positive
}

var (
	_ pool.Bounded    = (*Node)(nil)
	_ pool.Identified = (*Node)(nil)
	_ pool.Idler      = (*Node)(nil)
	_ pool.Sharer     = (*Node)(nil)
	_ pool.Sized      = (*Node)(nil)
)

// NewNode returns a node that sends its commands through c. The second argument comes from [SharedClient], and the third
// from [StateOf]. The methods of c must return when their context is done or their timeout has passed.
func NewNode(client, shared any, state *State, c pool.Commander) *Node {
	n := &Node{Redis: pool.NewRedisWithRefusals(c, &state.Refusals), client: client, shared: shared, state: state}
	n.Recovery.Share(state)
	return n
}

// Ask implements [pool.Pool].
func (n *Node) Ask(ctx context.Context, req pool.Request) (pool.Answer, error) {
	return n.Recovery.Ask(ctx, req, n.Redis.Ask)
}

// Start is like [pool.Redis.Start].
func (n *Node) Start(ctx context.Context, req pool.Request, wait time.Duration) (pool.Answer, func(context.Context) (pool.Answer, error)) {
	a, finish := n.Redis.Start(ctx, &req, wait)
	if finish == nil {
		return a, nil
	}
	return a, func(ctx context.Context) (pool.Answer, error) {
		a, err := finish(ctx)
		n.Recovery.observe(ctx, err)
		return a, err
	}
}

// Listen implements [pool.Listener].
func (n *Node) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	if n.Masters == nil {
		return n.Redis.Listen(ctx, inbox, up, handed)
	}
	return pool.NewRedis(&fanOut{masters: n.Masters}).Listen(ctx, inbox, up, handed)
}

// MayAcquire implements a method that package node looks for: see [State.MayAcquire].
func (n *Node) MayAcquire(value string) bool { return n.state.MayAcquire(value) }

// MayAcquireAny implements a method that package node looks for: see [State.MayAcquireAny].
func (n *Node) MayAcquireAny() bool { return n.state.MayAcquireAny() }

// Spreads implements a method that package node looks for. It reports whether the client has several servers.
func (n *Node) Spreads() bool { return n.Several }

// KeepsOneConnection implements a method that package node looks for. It reports whether the client closes a second idle
// connection.
func (n *Node) KeepsOneConnection() bool { return n.KeepsOne }

// HasQueue implements a method that package node looks for: see [Sender.Pooled].
func (n *Node) HasQueue() bool { return n.Pooled }

// Obstacle implements a method that package node looks for. It returns why the client cannot connect, or nil.
func (n *Node) Obstacle() error {
	if n.DialError == nil {
		return nil
	}
	return n.DialError()
}

// Checkouts implements a method that package node looks for. It returns how often the client has handed out a connection.
func (n *Node) Checkouts() uint32 { return n.CountCheckouts() }

// SharedClient implements [pool.Sharer].
func (n *Node) SharedClient() any { return n.shared }

// PoolSize implements [pool.Sized].
func (n *Node) PoolSize() int { return n.Recovery.PoolSize }

// Bounded implements [pool.Bounded].
func (n *Node) Bounded() bool { return true }

// ID implements [pool.Identified]. Two nodes have the same ID if they use the same client.
func (n *Node) ID() any { return n.client }
