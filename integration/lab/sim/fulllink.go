package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A fullLink is a link that also implements the optional interfaces of a pool. Only some scenarios use it, because a
// Locker that watches the restart guard sends requests until the world ends.
type fullLink struct{ *link }

var (
	_ protocol.Inspector = fullLink{}
	_ protocol.Registrar = fullLink{}
	_ protocol.Limited   = fullLink{}
)

// pool returns the pool that the client's Lockers use for the node.
func (l *link) pool() pool.Pool {
	if l.world.s.fullLinks {
		return fullLink{l}
	}
	return l
}

// Connections implements [protocol.Limited]. The limit makes renewals take turns, but the network does not enforce it.
func (l fullLink) Connections() int { return 1 }

// Register implements [protocol.Registrar]. It only checks the context, because simulated servers store no registrations.
func (l fullLink) Register(ctx context.Context, _ protocol.Registration) (protocol.Registrations, error) {
	l.world.judge.checkAnyCaller(ctx, l.link, "Register")
	return protocol.Registrations{}, errors.ErrUnsupported
}

// Inspect implements [protocol.Inspector]. No scenario calls it.
func (l fullLink) Inspect(context.Context, time.Duration) (check.Inspection, error) {
	return check.Inspection{}, errors.ErrUnsupported
}

// DryRun implements [protocol.Inspector]. No scenario calls it.
func (l fullLink) DryRun(context.Context, protocol.Request) error { return errors.ErrUnsupported }

// Guard implements [protocol.Inspector].
func (l fullLink) Guard(ctx context.Context, timeout time.Duration, name string, d time.Duration) error {
	w, c := l.world, l.client
	w.judge.checkAnyCaller(ctx, l.link, "Guard")
	w.mu.Lock()
	if closed := c.closedAt[0]; w.now() > closed {
		w.judge.report(ruleCleanup, "%s asks the restart guard of node %d, although its Locker was closed at %v", c.name, l.node, closed)
	}
	w.mu.Unlock()
	key := l.requestKey(protocol.Request{})
	c.waitIfPaused(key)
	return l.redis.Guard(&requestContext{Context: ctx, key: key}, timeout, name, d)
}

// checkGuardsWatched checks that the restart guard knows every server, long after the last fault and the last call. The
// rule applies if a Locker has used the guard and is still open. The caller must not hold the world's mu.
func (j *judge) checkGuardsWatched() {
	w := j.world
	w.mu.Lock()
	defer w.mu.Unlock()
	watched := false
	for _, t := range j.tries {
		c := t.mutex.client
		watched = watched || t.repliedInTime() && c.spec.guard > 0 && !c.killed && !t.mutex.isClosed() && !w.s.hasShortTimeout(c.id)
	}
	for i, s := range w.servers {
		if w.s.fullLinks && watched && s.incarnation.guardedSince == never {
			j.report(ruleGuard, "no client has started the waiting time on node %d, so the next call would be refused", i)
		}
	}
}

// repliedInTime reports whether a node has replied to an acquire of t, so that the Locker must begin to watch the restart
// guard. A reply after the call's deadline does not count: even a direct request waits for that reply only to clean up.
func (t *try) repliedInTime() bool {
	c := t.mutex.client
	last := min(t.ended, t.deadline)
	return slices.ContainsFunc(t.answers, func(a answer) bool {
		return a.op == protocol.Acquire && (a.yes || a.no || a.quarantined) && a.at <= last && a.at-a.asked < c.world.s.nodeTimeout(c.id)
	})
}

// stopWatching closes the client's Locker if it may be watching the restart guard. All other Lockers stay open, because
// their goroutines must end even without Close.
func (c *client) stopWatching() {
	w := c.world
	if !w.s.fullLinks || c.spec.guard == 0 {
		return
	}
	w.mu.Lock()
	c.closedAt[0] = min(c.closedAt[0], w.now())
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), w.cleanupTime())
	defer cancel()
	if err := c.lockers[0].Close(ctx); err != nil {
		w.judge.lockAndReport(ruleCleanup, "%s cannot close its Locker: %v", c.name, err)
	}
}
