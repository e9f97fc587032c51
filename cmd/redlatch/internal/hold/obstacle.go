//go:build unix

package hold

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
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
	case l.Retained && l.TTL.Duration() > w.Expiry:
		return fmt.Sprintf("%s, %v", l.HeldBy(), l.TTL)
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
	if w.failing()|w.guardedUntil(w.start) != 0 {
		w.printf("%v", err)
	}
}

// guardLeft returns how long the restart guard leaves too few servers to grant the lock. It returns 0 if the guard is
// not the reason why too few servers are left. The caller holds mu.
func (w *waiter) guardLeft() (left time.Duration) {
	if w.noQuorum() {
		return 0
	}
	for _, end := range w.guardEnds {
		if until := time.Until(end); until > left && w.blocks(w.failing()|w.guardedUntil(end)) {
			left = until
		}
	}
	return left
}

// guardedUntil returns the servers whose restart guard lasts at least until the given time. The caller holds mu.
func (w *waiter) guardedUntil(t time.Time) (servers quorum.Set) {
	for i, end := range w.guardEnds {
		if !end.Before(t) {
			servers = servers.With(i)
		}
	}
	return servers
}

// reportGuard prints that redlatch waits for the restart guard, but only once.
func (w *waiter) reportGuard() {
	w.mu.Lock()
	defer w.mu.Unlock()
	left := w.guardLeft()
	if w.ended || w.guardReported || left == 0 {
		return
	}
	w.guardReported = true
	var names []string
	for _, i := range w.guardedUntil(time.Now()).Nodes() {
		names = append(names, w.Servers.Servers[i].Name)
	}
	text := fmt.Sprintf("the restart guard of %s allows no new lock for another %s", strings.Join(names, ", "), wording.Duration(left))
	if w.Wait > 0 && w.Wait-time.Since(w.start) < left {
		text += ", which outlasts --wait " + wording.Duration(w.Wait)
	}
	if failing := w.Servers.ErrorTexts(w.errs); failing != "" {
		text += "; " + failing
	}
	w.printf("%s: %s", w.subject(), text)
}
