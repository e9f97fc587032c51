package round

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// This file lets a try that waits for a casting vote notice that the other client's key is gone. The try keeps its own keys
// during that wait. Beside a hung node, they would split the vote of the next try, whose keys would split that of the one
// after it, and no client would acquire the free lock.
//
// Exclusion: a further acquire is a part of its round. It uses the node's lane and ledger, so a release follows it, and its
// key expires later than the validity, which counts from before the round.

// asksPerTimeout is how often in a node timeout a try asks a node with another client's key.
const asksPerTimeout = 8

// planToAskAgain makes [Round.next] report when askAgain is due, unless that is planned already.
func (r *Round) planToAskAgain(t *Tally) {
	if r.again == nil && r.worthAskingAgain(t) != 0 {
		r.again = time.After(r.q.Limits.Timeout / asksPerTimeout)
	}
}

// worthAskingAgain returns the nodes that may receive a further acquire now.
//
// A node has at most one acquire that can still set the key, because the ledger takes one deletion as proof that the key
// is gone. An acquire that was sent twice might still do so.
func (r *Round) worthAskingAgain(t *Tally) quorum.Set {
	if r.need.load() != needsCastingVote || t.Resent {
		return 0
	}
	return t.Other &^ r.askedAgain
}

// askAgain repeats the acquire on the nodes with another client's key. Their earlier answers stay in t, so the lock still
// counts as taken if they now fail.
func (r *Round) askAgain(t *Tally) {
	r.again = nil
	q := r.q.AfterRefusal()
	for _, i := range r.worthAskingAgain(t).Nodes() {
		r.insists.Store(true) // a node that has voted must not count as skipped
		if r.enqueue(i, &q) == nil {
			r.askedAgain = r.askedAgain.With(i)
		}
	}
}

// countAgain replaces the earlier answer of a node by a, which is the result of askAgain. A node that fails keeps its earlier
// answer, and is not asked again.
func (r *Round) countAgain(t *Tally, a nodeAnswer) {
	if a.err != nil || (a.State != protocol.Yes && a.State != protocol.Other) {
		return
	}
	r.askedAgain &^= 1 << a.node
	t.Votes.No &^= 1 << a.node
	t.Other &^= 1 << a.node
	t.count(a.node, a.Answer, nil)
}
