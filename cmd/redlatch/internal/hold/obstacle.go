//go:build unix

package hold

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/quorum"
)

// This file explains the waits that do not end when a holder has finished its work.

// obstacle returns the reason for such a wait, as far as the state of the lock shows it, or "". The caller holds mu.
func (w *waiter) obstacle(l status.Lock) string {
	var endless quorum.Set
	for i, n := range l.Nodes {
		if n.Held && n.TTL == status.NoExpiry {
			endless = endless.With(i)
		}
	}
	switch {
	case w.blocks(endless|w.failing()) && !w.noQuorum():
		return "its key never expires: if the key holds your data, use another name for the lock; otherwise see redlatch status, and remove a stale key with redlatch break --now"
	case l.Verdict != status.Held:
	case w.Shared && l.Shared() && !behindWriter(l.Queue): // this reader can join the others
	case w.startedBy(l.Owner), slices.ContainsFunc(l.ReaderValues, w.startedBy):
		return "the redlatch run that has started this process holds the lock, and locks are not reentrant"
	case l.Retained && w.Once == 0 && l.TTL.Duration() > w.Expiry:
		return fmt.Sprintf("%s, %v", l.DiscreetlyHeldBy(), l.TTL)
	}
	return ""
}

// startedBy reports whether the value is that of the redlatch run that has started this process.
func (w *waiter) startedBy(value string) bool {
	return slices.Contains(w.Environment, "REDLATCH_VALUE="+value)
}

// reportDoubtfulHolder prints the result err of a wait if the lock counts as taken only because servers fail. The key may be a
// leftover, and with -E 0, nothing else would show why the job does not run.
func (w *waiter) reportDoubtfulHolder(err error) {
	var vote dropin.Failure
	hasVote := errors.As(err, &vote) && errors.As(err, new(*redlatch.NodeError))
	if !errors.Is(err, redlatch.ErrTaken) || !hasVote || vote.Taken() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failing()|w.pausedUntil(w.start) != 0 {
		w.printf("%v", err)
	}
}
