package round

import (
	"fmt"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// This file ends a split vote without the nodes that are known to fail. A try keeps its keys while it waits, so the next try
// would split too. It also ends a try whose answers are outdated.

// minRecoveryWait is the shortest wait for a silent node that was asked.
const minRecoveryWait = time.Millisecond

var errNotAwaited = fmt.Errorf("%w yet", pool.ErrNoAnswer)

// onlyFailingNodesDecide reports whether the vote is split, and a quorum would need a node that is known to fail. Such a node
// has already been silent for the duration limit, or was skipped because it fails slowly.
func (r *Round) onlyFailingNodesDecide(t *Tally, limit time.Duration) bool {
	if !t.Contended() || t.Taken() {
		return false
	}
	_, hung := r.nodes.slow(time.Now(), limit)
	skipped := r.skippedNodes()
	failing := hung&^t.Votes.Yes | r.nodes.failSlowly()&skipped
	return t.noQuorumWithout(t.Votes.No&^skipped | failing)
}

// waitOnlyForPeers shortens the round. A node that has recovered still decides, if it is about as fast as the others.
func (r *Round) waitOnlyForPeers() {
	waited := time.Since(r.start)
	r.timer.Reset(min(max(waited, minRecoveryWait), r.q.Limits.Timeout-waited))
}

// pauseEndsWait reports whether a try stops waiting for silent nodes because another node pauses. A nested call has limited time
// for that wait. For other calls, the pause must have ended, so that the next try may do without the silent nodes.
func (r *Round) pauseEndsWait(t *Tally) bool {
	return slices.ContainsFunc(t.Errs, func(err error) bool {
		pause := restart.PauseOf(err)
		if pause == nil {
			return false
		}
		return r.q.Call.Overdue() || r.q.Retries && pause.Rest() == 0
	})
}

// stopWaiting records an error for each node that has yet to answer. The lanes report the real results to the hooks.
func (r *Round) stopWaiting(t *Tally) {
	for i := range r.nodes.All {
		if !t.Counted(i) {
			t.count(i, protocol.Answer{}, errNotAwaited)
		}
	}
}
