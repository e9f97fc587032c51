package round

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/internal/health"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

var (
	errNoFence   = message.Errorf("%w: its pool issues no fencing tokens; use a driver of redlatch, or leave out WithFence", health.ErrNoVote)
	errNoRetain  = message.Errorf("%w: its pool cannot retain locks; use a driver of redlatch, or leave out WithMinHold", health.ErrNoVote)
	errNotRaised = fmt.Errorf("%w: it cannot raise its counter of fencing tokens now", health.ErrNoVote)
	errNoGuard   = message.Errorf("%w: its pool has no restart guard; use a driver of redlatch, or leave out WithRestartGuard", health.ErrNoVote)
)

// noVote returns an error if the node has served req, but does not support a feature that req requires. The feature can
// be a fencing token, the restart guard, or keeping a lock taken after its release (WithMinHold). Such an answer does
// not count as a vote.
//
// The key still stays on the node while the lock is held, and the node's vote does count when the lock is extended.
// This is safe, because the key excludes other clients. If another client requires a fencing token or the restart
// guard, the node's vote does not count for that client either.
//
// Exclusion: a node that has not checked the restart guard may have lost the key of another holder.
func noVote(req *protocol.Request, a protocol.Answer) error {
	switch {
	case a.State != protocol.Yes:
		return nil
	case req.Op == protocol.Release && req.RetainAs != "" && !a.Retained && time.Until(req.RetainUntil) >= time.Millisecond:
		return errNoRetain
	case req.Op != protocol.Acquire:
		return nil
	case req.Fenced && a.Fence == 0:
		return errNoFence
	case req.Guard > 0 && !a.Guarded:
		return errNoGuard
	}
	return nil
}

// RaiseFence makes sure that later holders of the lock receive greater fencing tokens than this client. The client does
// not hold the lock until RaiseFence has succeeded.
//
// The argument q is an extend request that contains this client's token. RaiseFence sends it to the nodes that have
// issued lower tokens. It succeeds if a quorum of the nodes has granted the lock, and will issue only greater tokens.
// The next holder needs the vote of at least one of these nodes. Such a node grants the lock only after this client's
// key is gone. By then, the node has stored this client's token, so it issues a greater one.
//
// Nodes that grant the lock only while RaiseFence is running also count toward the quorum. Otherwise, Lock would fail
// if a single node stopped responding after granting the lock but before confirming the token.
//
// The request q never creates a lock key, so it does no harm if it reaches a node after the lock was released. If
// raised.Verdict is not quorum.Won, the client must not use the lock.
//
// The arguments t and r are the Tally and the Round of the acquire request. If more answers to that request arrive,
// RaiseFence adds them to t. The returned set contains the nodes that had issued lower tokens.
func (ns *Nodes) RaiseFence(ctx context.Context, c *Claim, q request.Spec, t *Tally, r *Round) (raised Tally, behind quorum.Set) {
	upToDate := t.upToDate(q.Fence)
	if ns.Rule.Judge(quorum.Votes{Yes: upToDate}) == quorum.Won {
		return Tally{Verdict: quorum.Won}, 0
	}
	// Do not send q to nodes that have not answered the acquire request yet. Such a node might grant the lock without
	// the restart guard. Its vote must not count in that case, but its answer to q would look like a valid vote.
	behind = t.Votes.Yes &^ upToDate
	second := ns.newRound(ctx, c, q.After(&r.q, time.Since(r.start)))
	second.need.store(needsQuorum)
	second.insists.Store(true)
	second.timer.Reset(second.limit())
	defer second.dismiss()
	second.answers = r.answers // one loop waits for the answers to both requests
	defer second.timer.Stop()
	raised = second.broadcast(ctx, behind)
	verdict := quorum.Pending
	for verdict == quorum.Pending && !raised.Ended {
		switch a, why := second.next(ctx); {
		case why == timedOut:
			second.giveUp(ctx, &raised)
			r.giveUp(ctx, t)
		case why == ended:
			raised.Ended = true
			second.countSilent(ctx, &raised)
		case a.round == second:
			if a.State == protocol.Yes && a.Fence < q.Fence {
				a.err = errNotRaised
			}
			raised.count(a.node, a.Answer, a.err)
		default:
			t.countLate(a)
			upToDate = t.upToDate(q.Fence)
			if i := a.node; t.Votes.Yes.Has(i) && !upToDate.Has(i) {
				behind = behind.With(i)
				second.sendToSkipped(i, &raised)
			}
		}
		verdict = ns.Rule.Judge(quorum.Votes{Yes: raised.Votes.Yes | upToDate, No: t.Votes.No | raised.Votes.No&behind})
	}
	raised.Verdict = verdict
	return raised, behind
}

// upToDate returns the nodes that have granted the lock, and will issue only fencing tokens greater than the given
// token.
func (t *Tally) upToDate(fence uint64) quorum.Set {
	var upToDate quorum.Set
	for _, i := range t.Votes.Yes.Nodes() {
		if t.fences[i] >= fence {
			upToDate = upToDate.With(i)
		}
	}
	return upToDate
}

// countLate counts an answer that has arrived after its round was decided. If the time of the round is over, countLate
// records an error instead of the answer.
func (t *Tally) countLate(a nodeAnswer) {
	if t.Counted(a.node) {
		return
	}
	if timeout := max(a.round.q.Limits.Timeout, a.round.q.QuorumTimeout); time.Since(a.round.start) >= timeout {
		a.Answer, a.err = protocol.Answer{}, protocol.NoAnswer(timeout)
	}
	t.count(a.node, a.Answer, a.err)
}

// sendToSkipped sends the request to node i, which was skipped or has failed.
func (r *Round) sendToSkipped(i int, t *Tally) {
	t.Votes.No &^= 1 << i
	t.Unknown &^= 1 << i
	t.Errs[i], t.Verdict = nil, t.rule.Judge(t.Votes)
	if err := r.enqueue(i, &r.q); err != nil {
		t.count(i, protocol.Answer{}, err)
	}
}
