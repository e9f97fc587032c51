package memory

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Inspector = (*Node)(nil)

// Inspect is called by a Locker. It returns immediately.
func (n *Node) Inspect(ctx context.Context, _ time.Duration) (check.Inspection, error) {
	return check.Inspection{
		Server: "memory", Mode: "standalone", Role: "master", Uptime: -1,
		Persistence: check.Persistence{Log: "no", Snapshots: "no"}, Memory: check.Memory{Used: -1, Max: 0, Policy: "noeviction"},
		RoundTrip: 1, Clock: &check.Clock{},
	}, answers(ctx)
}

// DryRun is called by a Locker. It returns an error only if req is invalid or ctx is done,
// because every client may use every lock.
func (n *Node) DryRun(ctx context.Context, req protocol.Request) error {
	if err := req.Validate(); err != nil {
		return err
	}
	return answers(ctx)
}

// Guard is called by a Locker.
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
		return protocol.NotSent(err)
	}
	return nil
}
