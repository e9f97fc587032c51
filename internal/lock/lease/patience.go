package lease

import (
	"context"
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
	if by == ByServers {
		return l.lock.Patience(l.lock.MaxPatience())
	}
	return l.Patience(node.MaxPatience)
}

// answerPatience returns the patience for a release or a check.
func (l *Lease) answerPatience() time.Duration {
	if l.lock.outwaitsValidity() {
		return l.lock.Patience(l.lock.MaxPatience())
	}
	return l.Patience(node.MaxPatience)
}

// grantPatience returns how long a call waits for a grant. The drop-in also waits for a grant that comes too late, so that
// a stall costs one try, as in redsync.
func (k *Lock) grantPatience() time.Duration {
	useful := k.MaxPatience()
	if !k.outwaitsValidity() {
		useful = min(useful, k.Validity()-k.Grace)
	}
	return k.TryPatience(useful)
}

// freshFor returns the time in which a grant leaves a third of the validity. A call would rather try again than return a
// lock that is about to expire.
func (k *Lock) freshFor() time.Duration { return k.TryPatience((k.Validity() - k.Grace) / 3 * 2) }

// prefersRetry reports whether a call declines the grant that q has received after the given time.
func (k *Lock) prefersRetry(q *request.Request, elapsed time.Duration) bool {
	return q.Retries && min(elapsed, q.Patience) > k.freshFor()
}

// patienceOf returns the patience of a try, and whether a further try can follow.
func (k *Lock) patienceOf(t Try) (patience time.Duration, retries bool) {
	whole := k.grantPatience()
	spendable := max(0, whole-k.reach())
	patience = request.PatienceLeft(whole, min(t.Spent, spendable), k.TryTimeout())
	limit := k.TryPatience(patience)
	if !k.outwaitsValidity() {
		limit = min(limit, k.freshFor())
	}
	if t.Left > limit && !t.Decides {
		return limit, true
	}
	return patience, false
}

// keepsPlace returns [request.Request.KeepsPlace] for a call that has the given time left. Redsync waits for a connection for
// a twentieth of the expiry. A try that leaves earlier falls behind the releases of the peak, and takes twice as long. So a
// try waits as long as in redsync if its call lacks that time.
func (l *Lease) keepsPlace(ctx context.Context, left time.Duration) time.Duration {
	inRedsync := l.lock.Expiry / 20
	if end, ok := ctx.Deadline(); ok {
		left = min(left, time.Until(end))
	}
	if left > 2*inRedsync {
		return 0
	}
	return inRedsync
}

// reach returns how long a try needs if the nodes answer as they last did, and must load its script. On distant nodes, that
// is longer than the node timeout of a short expiry.
func (k *Lock) reach() time.Duration {
	_, longest := k.Nodes.RoundTrips()
	return min(3*longest, maxReach)
}
