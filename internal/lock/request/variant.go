package request

import (
	"cmp"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// This file derives one request from another. No function changes its receiver.

// Within returns q with another [Request.Limit].
func (q Request) Within(limit time.Duration) Request {
	if q.Patience > 0 {
		q.Patience = limit
	} else {
		q.Timeout = limit
	}
	return q
}

// After returns q as the next step of a request that has already taken the given time. Both share one Patience, but each
// has at least the node timeout.
func (q Request) After(earlier *Request, spent time.Duration) Request {
	q.Patience = PatienceLeft(earlier.Patience, spent, q.Timeout)
	return q
}

// PatienceLeft deducts time from a patience, but leaves the node timeout. A patience of 0 stays 0.
func PatienceLeft(patience, spent, timeout time.Duration) time.Duration {
	return max(patience-spent, min(patience, timeout))
}

// WithoutPatience returns q with the node timeout as a hard limit.
func (q Request) WithoutPatience() Request {
	q.Patience = 0
	return q
}

// Awaiting returns the awaited request q with the given Patience, even if q has a hard limit. The pool receives the given
// timeout in any case.
func (q Request) Awaiting(patience, clientTimeout time.Duration) Request {
	q.Patience = patience
	q.clientTimeout = clientTimeout
	return q
}

// Behind returns q with the given Barrier.
func (q Request) Behind(barrier <-chan struct{}) Request {
	q.Barrier = barrier
	return q
}

// WithInbox returns q with the channel on which one node notifies this process. The flags tell whether the process is
// subscribed, and whether the node has shown that it can publish there.
func (q Request) WithInbox(name string, open, tested bool) Request {
	q.Inbox = name
	q.Listens = q.Listens && open
	q.TestInbox = q.Listens && !tested
	return q
}

// FirstCopy returns what a pool receives first.
func (q Request) FirstCopy(timeout time.Duration) pool.Request {
	q.Timeout = cmp.Or(q.clientTimeout, timeout)
	return q.Request
}

// LaterCopy returns what a pool receives while the copy from the given time is unanswered.
func (q Request) LaterCopy(timeout time.Duration, firstSent time.Time, detour bool) pool.Request {
	q.Request = q.FirstCopy(timeout)
	q.FirstSent = firstSent
	q.Detour = detour
	q.Explain = q.Op == pool.Acquire // the key may be that of the first copy
	return q.Request
}

// Delayed returns a copy that has waited for a connection for the given time.
func Delayed(sent pool.Request, waited time.Duration) pool.Request {
	sent.Timeout -= waited
	return sent
}

// Probe returns a request without an effect that reaches the same server as q.
func (q Request) Probe(timeout time.Duration, detour bool) pool.Request {
	return pool.Request{
		Op:      pool.Check,
		Name:    q.Name,
		Value:   q.Value,
		Timeout: timeout,
		Detour:  detour,
	}
}

// seniority puts a reader that already holds the lock before all waiting writers.
const seniority = 365 * 24 * time.Hour

// Restoration returns the acquire that sets the key again if the extension q has not found it. It contains the fencing token
// of the lock, and asks for no new one.
//
// The restart guard applies, as it does to every acquire. Before it lost its data, the node may have voted for another
// client. Without the guard, both clients could count this node toward their quorums.
func (q Request) Restoration() Request {
	q.Op = pool.Acquire
	q.Guard = q.RestoreGuard
	q.Fenced = false
	q.Waited = seniority
	q.extends = true
	return q
}

// Reversal returns the release of the key that the restoration q may have set.
func (q Request) Reversal() Request {
	q.Op = pool.Release
	return q
}

// Confirmation returns the first step of the takeover q, which asks whether the node has the key.
func (q Request) Confirmation() Request {
	q.Op = pool.Check
	return q
}

// Adoption returns the second step of the takeover q, which claims the key like a reservation.
func (q Request) Adoption() Request {
	q.Op = pool.Acquire
	q.Wait = true
	q.OwnKey = true
	q.extends = true
	return q
}

// ForEntry returns the release q for one node. It leaves the wait queue only if the value may have an entry there.
func (q Request) ForEntry(possible bool) Request {
	q.Again = q.Again && possible
	return q
}

// Pending returns the release q in the form in which a node repeats it, when no call waits for the answer.
func (q Request) Pending() Request { return Request{Request: q.Request, Final: q.Final} }

// Discarding returns the release of the keys that the release q has retained.
func (q Request) Discarding() Request {
	q.Value = q.RetainAs
	q.RetainAs = ""
	q.Reused = false
	q.HandOver = true
	return q.As(Undoing)
}

// Offering returns the form of q, which leaves the wait queue of permits, that also offers a permit to the next client.
func (q Request) Offering(permit int) Request {
	q.Permits = &pool.PermitRequest{Permits: q.Permits.Permits, First: permit, Count: 1, Leave: true}
	q.Again = false // an offer is only a hint, so it is not repeated: see CleansUp
	return q
}
