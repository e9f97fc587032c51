package redlatch

import (
	"math"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
)

// timeout returns the node timeout: how long a call waits for a node that the quorum can do without.
func (s *settings) timeout() time.Duration {
	expiry := s.keyExpiry()
	switch share := float64(expiry) * s.timeoutShare(); {
	case s.nodeTimeout > 0:
		return s.nodeTimeout
	case share >= math.MaxInt64: // the timeout would exceed the greatest Duration
		return expiry
	case share > 0:
		return max(time.Duration(share), 1) // a timeout of 0 would mean no timeout
	}
	return max(min(max(expiry/20, minTimeout), expiry/2, maxTimeout), 1)
}

// patience returns how long to wait for a node that the quorum needs, if an answer is useful for the given time. It
// returns 0 if the user has set the node timeout, which is then a hard limit.
func (s *settings) patience(useful time.Duration) time.Duration {
	if s.nodeTimeout > 0 || s.timeoutShare() > 0 {
		return 0
	}
	return max(useful.Truncate(time.Millisecond), s.timeout())
}

// patience is like [settings.patience], but also ends with the validity of l. It returns 0 if l is nil.
func (l *lease) patience(limit time.Duration) time.Duration {
	if l == nil {
		return 0
	}
	m := l.mutex
	m.mu.Lock()
	defer m.mu.Unlock()
	if !l.until.IsZero() {
		limit = min(limit, m.machine.Left(l.until.Time()))
	}
	return m.patience(limit)
}

// answerPatience returns the patience for a release or a check of l.
func (l *lease) answerPatience() time.Duration {
	if l.mutex.outwaitsValidity() {
		return l.mutex.patience(node.MaxPatience)
	}
	return l.patience(node.MaxPatience)
}

// expectRetry adapts the acquire q of a call that keeps trying for the given time. Such a call would rather try again
// than return a lock that is about to expire, so each try leaves a third of the validity.
func (s *settings) expectRetry(q *request.Request, wait time.Duration) {
	if limit := s.patience(min(q.Patience, (s.validity()-s.grace)*2/3)); wait > limit {
		q.Patience, q.Retries = limit, true
	}
}

// maxReach limits the result of reach, because the latest answer of a node that hangs may have been very slow.
const maxReach = 500 * time.Millisecond

// reach returns how long a try needs if the nodes answer as they last did, and must load its script. On distant nodes, that
// is longer than the node timeout of a short expiry.
func (l *servers) reach() time.Duration {
	_, longest := l.nodes.RoundTrips()
	return min(3*longest, maxReach)
}
