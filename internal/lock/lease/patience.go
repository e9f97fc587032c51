package lease

import (
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
)

// This file decides how long each kind of request waits for a node that its quorum needs.

// maxReach limits the result of reach, because the latest answer of a node that hangs may have been very slow.
const maxReach = 500 * time.Millisecond

// Patience is like [Settings.Patience], but also ends with the validity of l.
func (l *Lease) Patience(limit time.Duration) time.Duration {
	if until := l.Until(); !until.IsZero() {
		limit = min(limit, l.lock.Machine.Left(until.Time()))
	}
	return l.lock.Patience(limit)
}

// CallPatience returns the patience for an extension that the program waits for.
func (l *Lease) CallPatience(by Arbiter) time.Duration {
	if by == ByServers { // an answer is useful until the new validity ends
		return l.lock.Patience(min(node.MaxPatience, l.lock.Validity()))
	}
	return l.Patience(node.MaxPatience)
}

// answerPatience returns the patience for a release or a check.
func (l *Lease) answerPatience() time.Duration {
	if l.lock.outwaitsValidity() {
		return l.lock.Patience(node.MaxPatience)
	}
	return l.Patience(node.MaxPatience)
}

// grantPatience returns how long a grant of the lock is useful.
func (k *Lock) grantPatience() time.Duration {
	return k.Patience(min(node.MaxPatience, k.Validity()-k.Grace))
}

// tryPatience returns the patience of a try, and whether the call has time for a further one. Such a call would rather try
// again than return a lock that is about to expire, so each try leaves a third of the validity.
func (k *Lock) tryPatience(t Try) (patience time.Duration, retries bool) {
	whole := k.grantPatience()
	spendable := max(0, whole-k.reach())
	patience = request.PatienceLeft(whole, min(t.Spent, spendable), k.Timeout())
	limit := k.Patience(min(patience, (k.Validity()-k.Grace)*2/3))
	if t.Left > limit {
		return limit, true
	}
	return patience, false
}

// reach returns how long a try needs if the nodes answer as they last did, and must load its script. On distant nodes, that
// is longer than the node timeout of a short expiry.
func (k *Lock) reach() time.Duration {
	_, longest := k.Nodes.RoundTrips()
	return min(3*longest, maxReach)
}
