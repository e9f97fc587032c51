package request

import "time"

// Limits tells how long a request waits. Package lease chooses the limits for each kind of request.
type Limits struct {
	// Timeout is the node timeout: how long to wait for a node that the quorum can do without.
	Timeout time.Duration

	// QuorumTimeout is how long to wait for a node that the quorum needs.
	QuorumTimeout time.Duration

	// Hard means that the request ends after Timeout in any case, and is never hedged. QuorumTimeout then equals Timeout.
	Hard bool

	// InQueue is how long a try stays in the client's queue for connections, if that is longer than Timeout.
	InQueue time.Duration

	// ForClient is the timeout that the client receives for an awaited request. It is 0 for other requests.
	ForClient time.Duration
}

// HardLimit returns the limits of a request that ends after the given timeout in any case.
func HardLimit(timeout time.Duration) Limits {
	return Limits{Timeout: timeout, QuorumTimeout: timeout, Hard: true}
}

// RedsyncTimeout returns how long redsync waits for a server by default: 5 % of the expiry.
func RedsyncTimeout(expiry time.Duration) time.Duration { return expiry / 20 }

// ForCastingVote returns how long a try waits for a node that can decide a split vote. The keys of the try block other clients
// meanwhile, so it waits only as long as redsync does.
func (l Limits) ForCastingVote(expiry time.Duration) time.Duration {
	return min(max(l.Timeout, RedsyncTimeout(expiry)), l.QuorumTimeout)
}

// WithTimeout returns l with another node timeout.
func (l Limits) WithTimeout(timeout time.Duration) Limits {
	if l.Hard {
		return HardLimit(timeout)
	}
	l.Timeout = timeout
	return l
}

// Within returns l with another QuorumTimeout. For a hard limit, the node timeout changes too.
func (l Limits) Within(quorumTimeout time.Duration) Limits {
	l.QuorumTimeout = quorumTimeout
	if l.Hard {
		l.Timeout = quorumTimeout
	}
	return l
}

// Less deducts the time spent from the QuorumTimeout, but leaves the node timeout.
func (l Limits) Less(spent time.Duration) Limits {
	l.QuorumTimeout = max(l.QuorumTimeout-spent, min(l.QuorumTimeout, l.Timeout))
	return l
}
