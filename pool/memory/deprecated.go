package memory

//lint:file-ignore SA1019 The deprecated methods use the deprecated types of package pool.

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
)

var _ pool.Marker = (*Node)(nil)

// Deprecated: Use [Node.Register].
func (n *Node) Mark(ctx context.Context, m pool.Mark) (pool.Marks, error) {
	return n.Register(ctx, pool.Registration{
		Name: m.Name, Known: m.Known, Configuration: m.Configuration, TTL: m.Lasts, Timeout: m.Timeout,
	})
}

// Deprecated: Use [Node.Queues].
func (n *Node) Lines() map[string][]string { return n.Queues() }

// Forget deletes the key, the wait queue and the token counter of a lock, even if a client holds the lock. It always
// returns nil.
//
// Deprecated: Use [Node.DryRun] to test a lock without leaving keys, or [Node.Clear] to delete all data.
func (n *Node) Forget(_ context.Context, _ time.Duration, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.keys, name)
	delete(n.queues, name)
	delete(n.fences, name)
	return nil
}
