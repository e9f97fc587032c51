package sim

import (
	"context"
	"fmt"

	"github.com/redlatch/redlatch/internal/protocol"
)

// A caller is the value in the contexts of a worker's calls. It stands for a tenant or a trace, which a hook of the
// user's Redis client reads from the context of each command.
type caller struct {
	client *client
	cycle  part
}

type callerKey struct{}

// callerOf returns the caller in ctx, or the zero value.
func callerOf(ctx context.Context) caller {
	from, _ := ctx.Value(callerKey{}).(caller)
	return from
}

func (c caller) String() string {
	if c.client == nil {
		return "no caller"
	}
	return fmt.Sprintf("part %d of %s", c.cycle, c.client.name)
}

// beginCycle gives the next calls of a worker a new caller. Workers that share a Mutex keep one caller, because either
// of them can release the other's lock.
func (c *client) beginCycle(worker int, cy *cycle) {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	if !c.spec.shared {
		c.workerState(worker).caller.cycle = cy.part
	}
}

// context returns a context that never ends, and contains the worker's current caller.
func (s *workerState) context() context.Context {
	return context.WithValue(context.Background(), callerKey{}, s.caller)
}

// checkCaller checks that a request carries the context values of the call that asked for the lock. The caller must not
// hold the world's mu.
//
// A Locker notices which values a pool reads, and separates the goroutines that differ in them. Only some scenarios
// therefore check requests, so that the others test goroutines that share a queue.
func (j *judge) checkCaller(ctx context.Context, l *link, req protocol.Request) {
	if !j.world.s.readsCaller {
		return
	}
	got := callerOf(ctx)
	j.world.mu.Lock()
	defer j.world.mu.Unlock()
	if t := j.tries[req.Value]; got.client != l.client || t != nil && got != t.caller {
		j.report(ruleCaller, "%s sends the %v of %s to node %d with the context of %v", l.client.name, req.Op, req.Value, l.node, got)
	}
}

// checkAnyCaller checks that work on behalf of a whole Locker carries the context values of one of its callers. The
// caller must not hold the world's mu.
func (j *judge) checkAnyCaller(ctx context.Context, l *link, method string) {
	if !j.world.s.readsCaller {
		return
	}
	if got := callerOf(ctx); got.client != l.client {
		j.lockAndReport(ruleCaller, "%s calls %s on node %d with the context of %v", l.client.name, method, l.node, got)
	}
}
