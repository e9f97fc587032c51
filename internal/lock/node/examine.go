package node

import (
	"time"

	"github.com/redlatch/redlatch/internal/traits"
)

// This file lets package lease use the queue of the top-ups, to examine and set keys after a change of master.

// examineWithin is the time that the examinations of a client may take one after the other, before more of them overlap.
const examineWithin = 50 * time.Millisecond

// Examine is like [Node.TopUp] for a key that probably exists.
//
// Exclusion: the attempts go on after [Node.CloseTopUps], because the work of a closed Locker may still run.
func (n *Node) Examine(attempt Attempt) *TopUpJob {
	q := &n.topUpQueue
	q.mu.Lock()
	defer q.mu.Unlock()
	t := &TopUpJob{node: n, attempt: attempt, limit: n.TopUps(), sparing: true}
	q.addAfter(t, 0)
	return t
}

// suffices reports whether an examination on n waits for the running attempts. Each simultaneous attempt can leave a connection in
// the pool, or take one from a renewal. The caller holds mu.
func (q *topUpQueue) suffices(n *Node) bool {
	if q.running == 0 {
		return false
	}
	takes := time.Duration(q.due.Len()) * n.Latency() / time.Duration(q.running)
	return takes < examineWithin || n.saturated()
}

// saturated reports whether the requests under way need all connections of the client. A client that shares its connections has
// only a few spare ones while it suspects the shared ones to be dead.
func (n *Node) saturated() bool {
	size := int(n.poolSize)
	if size == 0 && n.prober.hasAnswerSince(time.Now().Add(-UsualQuorumTimeout)) {
		size = traits.MaxSpares
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return size > 0 && n.underWay >= size
}
