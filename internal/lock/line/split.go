package line

import (
	"context"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A vote is split if several clients have acquired the lock on some nodes, but no client has a quorum. After a split
// vote, a client asks the nodes again, at most maxSplits times in a row. If the vote is still split after that, a try
// fails, and a waiting client releases the keys that it has set, even if it has more votes than any other client.
const maxSplits = 8

// maxDoublings limits how often a delay doubles after failures in a row, so that the shift cannot overflow. From minPoll,
// the delay then reaches about tryEvery.
const maxDoublings = 8

// resolve is called after a failed attempt to acquire the lock. It decides whether the client keeps or releases the
// keys that the attempt has set, and whether the client soon asks the nodes again. If possible, the client keeps using
// the same lock value. The wait queues identify clients by their values, so a client with a new value would have to
// join them again. The view is that of the failed attempt, so it plans no early request yet.
func (q *queued) resolve(ctx context.Context) {
	o := &q.last
	base := max(o.Elapsed, minPoll)
	mine := o.Votes.Yes | q.active.Granted() // a node may have granted the lock after the attempt had failed
	switch {
	// The lock was granted too late, or without the required fencing token or restart guard.
	case o.Verdict == quorum.Won, q.nodes.Direct && o.NoVote != 0:
		q.release(ctx, false)
		return
	case mine == 0 && q.reusable():
		if mayHaveGranted(&o.Tally) {
			q.askSoon(base)
		} else {
			q.splits = 0
		}
		return
	}
	standing := standingOf(&o.Tally, q.nodes, q.active.Value(), mine)
	longestLeaderDelay := base * 3 / 2                                                 // a leader asks again after half of base, plus a random time of up to base
	if standing == leads && q.view.known() && q.redsync.meetsGap(longestLeaderDelay) { // the leader would keep its keys during the whole gap
		standing = behind
	}
	readerSplit := q.rules.Readers > 0 && mine != 0 && standing != taken
	switch {
	case readerSplit && q.splits > 0: // after the first split, a release may only have been under way
		q.yield(ctx)
	case !q.reusable():
		q.release(ctx, false)
	case readerSplit, standing == leads && q.splits < maxSplits:
		q.splits++
		q.view.askWithin(base/2 + q.lock.Machine.N(base))
		return
	case !q.active.GiveBack(ctx, o, mine):
		q.release(ctx, false)
	}
	if standing == taken || mine == 0 {
		q.splits = 0
		return
	}
	q.askSoon(base)
}

// yield makes a reader leave all queues, and count as a new arrival. With their old ranks, readers would keep entering on
// one node while a writer keeps another one, and neither side would reach a quorum.
func (q *queued) yield(ctx context.Context) {
	q.release(ctx, true)
	q.yielded = time.Now()
}

// askSoon makes the client ask the nodes again after a random delay. Because the delay is random, clients that have
// split a vote do not all ask again at the same time. The delay grows with each split vote.
func (q *queued) askSoon(base time.Duration) {
	q.splits++
	q.view.askWithin(base + q.lock.Machine.N(base<<min(q.splits, maxDoublings)))
}

// mayHaveGranted reports whether any node may have granted the lock without its answer reaching the client.
func mayHaveGranted(t *round.Tally) bool {
	for _, i := range t.Unknown.Nodes() {
		if !request.Refused(t.Errs[i]) {
			return true
		}
	}
	return false
}

// reusable reports whether the next attempt can use the same lock value as the last one. When it is called, acquire
// requests with this value may still be under way, but all release requests have finished.
// A node with wait queues accepts an acquire even if the key already holds the value, and resets
// the expiry. A node without wait queues would refuse the acquire, or report success without resetting the expiry. If
// it is not yet known whether a node supports wait queues, the client reuses the value only if it is sure that it has
// no key on that node. A pool with notifications accepts such an acquire in any case, because hand-overs depend on that.
// So if that pool's node is down, the client keeps its value, and thereby its place on the other nodes.
func (q *queued) reusable() bool {
	o := &q.last
	for i, n := range q.nodes.All {
		hasNot := o.Votes.No.Has(i) && (!o.Unknown.Has(i) || request.Refused(o.Errs[i]))
		switch n.Queue() {
		case node.QueueUnknown:
			keepsPlace := n.Listens && !o.Unreachable()
			if !hasNot && !keepsPlace {
				return false
			}
		case node.QueueMissing:
			return false
		}
	}
	return true
}

// A standing is the rank of a client among the clients that try to acquire the same lock.
type standing int

const (
	taken   standing = iota // another client may hold the lock, or too few nodes answer
	leads                   // the vote is split, and this client ranks first
	behind                  // the vote is split, and another client ranks first
	unknown                 // the vote is split, and a node does not report which client it voted for
)

// standingOf ranks a client against its competitors, given its lock value and the nodes that have voted for it. The
// client with the most votes ranks first. If several clients have the most votes, the one with the lowest random value
// ranks first. After a split vote, all clients usually compute the same ranking, so only one of them keeps its votes.
//
// The marker of readers does not show which reader has a vote. Readers therefore rank behind all writers.
func standingOf(t *round.Tally, ns *round.Nodes, value string, mine quorum.Set) standing {
	switch {
	case t.Answers == nil: // the first try does not request the values of other clients
		return leads
	case ns.Rule.Judge(quorum.Votes{Yes: mine | t.Other}) != quorum.Won: // the nodes that answer are not a quorum
		return taken
	}
	owners := make(map[string]quorum.Set)
	for _, i := range t.Other.Nodes() {
		other := t.Answers[i].Owner
		if other == "" {
			return unknown
		}
		owners[other] = owners[other].With(i)
	}
	result := leads
	if reads(value) {
		result = behind
	}
	unanswered := quorum.First(len(ns.All)) &^ (mine | t.Votes.No)
	for other, nodes := range owners {
		if ns.Rule.Judge(quorum.Votes{Yes: nodes | unanswered}) == quorum.Won {
			return taken
		}
		if reads(other) {
			continue
		}
		n := nodes.Len()
		// Values can begin with a host name. Compare only their random parts, because otherwise the same host would
		// always win.
		if n > mine.Len() || n == mine.Len() && owner.Random(other) < owner.Random(value) {
			result = behind
		}
	}
	return result
}

// reads reports whether the value of a key belongs to one or more readers.
func reads(value string) bool {
	return value == protocol.ReadersMarker || strings.HasSuffix(value, protocol.ReaderSuffix)
}
