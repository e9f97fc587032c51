package driver

import (
	"context"
	"errors"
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

	// Refused returns an error if the server refuses connections. It is nil unless the client hides that error while it
	// dials again and again.
	Refused func(context.Context) error
}

var (
	_ pool.Bounded    = (*Node)(nil)
	_ pool.Identified = (*Node)(nil)
	_ pool.Idler      = (*Node)(nil)
	_ pool.Sharer     = (*Node)(nil)
	_ pool.Sized      = (*Node)(nil)
)

// NewNode returns a node that sends its commands through c. The methods of c must return when their
// context is done or their timeout has passed.
func NewNode(client any, c pool.Commander) *Node {
	return NewSharingNode(client, SharedClient(client, nil), c)
}

// NewSharingNode is like [NewNode], for a client that might be a wrapper. The second argument comes from [SharedClient].
func NewSharingNode(client, shared any, c pool.Commander) *Node {
	state := StateOf(shared)
	if b, ok := c.(*batching); ok {
		b.aside = &state.batches
	}
	n := &Node{Redis: pool.NewRedisWithRefusals(c, &state.Refusals), client: client, shared: shared, state: state}
	n.Recovery.Share(state)
	return n
}

// Listen implements [pool.Listener].
func (n *Node) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	if n.Masters == nil {
		return n.Redis.Listen(ctx, inbox, up, handed)
	}
	return pool.NewRedis(&fanOut{masters: n.Masters, aside: &n.state.Aside}).Listen(ctx, inbox, up, handed)
}

// SharedClient implements [pool.Sharer].
func (n *Node) SharedClient() any { return n.shared }

// Ask implements [pool.Pool].
func (n *Node) Ask(ctx context.Context, req pool.Request) (pool.Answer, error) {
	if n.checksRefusal(&req) {
		return n.Recovery.Ask(ctx, req, n.askUnlessRefused)
	}
	return n.Recovery.Ask(ctx, req, n.Redis.Ask)
}

// Idle implements [pool.Idler].
func (n *Node) Idle() int { return n.Recovery.Idle(n.Redis.Idle) }

// PoolSize implements [pool.Sized].
func (n *Node) PoolSize() int { return n.Recovery.PoolSize }

// refusalDelay is how long an acquire leaves the client to connect before it calls Node.Refused. Other requests wait for
// all retries of the client, as they do with redsync.
const refusalDelay = 300 * time.Millisecond

// checksRefusal reports whether req gives up early if the server refuses connections.
func (n *Node) checksRefusal(req *pool.Request) bool {
	return req.Op == pool.Acquire && n.Refused != nil && req.Timeout > refusalDelay
}

// askUnlessRefused sends req, but gives up early if the server refuses connections.
func (n *Node) askUnlessRefused(ctx context.Context, req pool.Request) (pool.Answer, error) {
	return n.unlessRefused(ctx, refusalDelay, func(ctx context.Context) (pool.Answer, error) { return n.Redis.Ask(ctx, req) })
}

// unlessRefused calls ask, and cancels it if the server refuses connections. The first check follows the given delay.
func (n *Node) unlessRefused(caller context.Context, delay time.Duration, ask func(context.Context) (pool.Answer, error)) (pool.Answer, error) {
	ctx, cancel := context.WithCancelCause(caller)
	defer cancel(nil)
	silent := time.AfterFunc(delay, func() {
		for ctx.Err() == nil {
			if err := n.Refused(ctx); err != nil {
				cancel(err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(refusalDelay):
			}
		}
	})
	defer silent.Stop()
	a, err := ask(ctx)
	switch {
	case err == nil || ctx.Err() == nil || caller.Err() != nil:
		return a, err
	case errors.Is(err, pool.ErrNotSent):
		return a, pool.NotSent(context.Cause(ctx))
	}
	return a, context.Cause(ctx)
}

// Bounded implements [pool.Bounded].
func (n *Node) Bounded() bool { return true }

// ID implements [pool.Identified]. Two nodes have the same ID if they use the same client.
func (n *Node) ID() any { return n.client }
