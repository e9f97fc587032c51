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
	client any

	Recovery Recovery

	// Refused returns an error if the server refuses connections. It is nil unless the client hides that error while it
	// dials again and again.
	Refused func(context.Context) error
}

var (
	_ pool.Bounded    = (*Node)(nil)
	_ pool.Identified = (*Node)(nil)
	_ pool.Idler      = (*Node)(nil)
	_ pool.Sized      = (*Node)(nil)
)

// NewNode returns a node that sends its commands through c. The methods of c must return when their
// context is done or their timeout has passed.
func NewNode(client any, c pool.Commander) *Node {
	return &Node{Redis: pool.NewRedis(c), client: client}
}

// Ask implements [pool.Pool].
func (n *Node) Ask(ctx context.Context, req pool.Request) (pool.Answer, error) {
	if req.Op == pool.Acquire && n.Refused != nil && req.Timeout > refusalDelay {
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

// askUnlessRefused sends req, but gives up early if the server refuses connections.
func (n *Node) askUnlessRefused(caller context.Context, req pool.Request) (pool.Answer, error) {
	ctx, cancel := context.WithCancelCause(caller)
	defer cancel(nil)
	silent := time.AfterFunc(refusalDelay, func() {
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
	a, err := n.Redis.Ask(ctx, req)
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
