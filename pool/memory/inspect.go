package memory

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
)

var _ pool.Inspector = (*Node)(nil)

// Inspect implements [pool.Inspector]. It returns immediately.
func (n *Node) Inspect(ctx context.Context, _ time.Duration) (pool.Inspection, error) {
	return pool.Inspection{
		Server: "memory", Mode: "standalone", Role: "master", Uptime: -1,
		Persistence: pool.Persistence{Log: "no", Snapshots: "no"}, Memory: pool.Memory{Used: -1, Max: 0, Policy: "noeviction"},
		RoundTrip: 1, Clock: &pool.Clock{},
	}, answers(ctx)
}

// DryRun implements [pool.Inspector]. It returns an error only if req is invalid or ctx is done,
// because every client may use every lock.
func (n *Node) DryRun(ctx context.Context, req pool.Request) error {
	if err := req.Validate(); err != nil {
		return err
	}
	return answers(ctx)
}

// Guard implements [pool.Inspector].
func (n *Node) Guard(ctx context.Context, _ time.Duration, _ string, d time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.quarantine(d, time.Now()); err != nil {
		return err
	}
	return answers(ctx)
}

// answers returns an error if ctx is done.
func answers(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return pool.NotSent(err)
	}
	return nil
}
