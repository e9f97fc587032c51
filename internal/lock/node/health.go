package node

import (
	"sync"

	"github.com/redlatch/redlatch/internal/health"
	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A reporter records whether a node works for one Locker, and which state was last reported.
type reporter struct {
	mu        sync.Mutex
	state     health.State // written under mu
	reported  error        // the last report; guarded by mu
	reporting bool         // a goroutine is reporting a change, and will also report later ones; guarded by mu
}

// Observe records the result of op. The error is nil if the node served the request. The report callback receives the
// error when the node begins to fail for this Locker, and nil when the node recovers. Each change is reported once, and
// calls of the callback never overlap.
//
// A server that restarts first fails for another reason. That failure ends when the pause begins, so that the pause has a report.
func (n *Node) Observe(op protocol.Op, err error, report func(err error)) {
	n.Server.Health.Record(op, err)
	r := &n.reporter
	if err == nil && !r.state.Failing() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Record(op, err)
	if r.reporting {
		return
	}
	r.reporting = true
	defer func() { r.reporting = false }() // even if the callback panics
	for {
		failure := r.state.Failure()
		beginsPause := restart.PauseOf(failure) != nil && restart.PauseOf(r.reported) == nil
		switch {
		case r.reported == nil && failure != nil:
			r.reported = failure
		case r.reported != nil && (failure == nil || beginsPause):
			r.reported = nil
		default:
			return
		}
		r.unlocked(report, r.reported)
	}
}

// unlocked runs the callback with mu unlocked. The caller holds mu.
func (r *reporter) unlocked(report func(error), err error) {
	r.mu.Unlock()
	defer r.mu.Lock()
	report(err)
}

// Failure returns the latest error that Observe has recorded, or nil if the node works.
func (n *Node) Failure() error { return n.reporter.state.Failure() }
