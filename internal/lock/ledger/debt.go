package ledger

import (
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A release can reach the server before the acquire that was sent ahead of it. The acquire is then assumed to arrive
// within the duration reordered.
const reordered = 5 * time.Millisecond

// A Debt consists of the releases that a node must still confirm. The zero value means that nothing is owed.
type Debt struct {
	// Delay is the time until the next release. If it is 0, the release is due as soon as the node can serve it.
	Delay time.Duration

	times   confirmations
	several bool // the key can come from several acquires or from a hand-over, so one deletion proves nothing
}

// confirmations is how many times a node must still confirm that a key is gone.
type confirmations uint8

// One confirmation is enough if the node has answered the acquire. Otherwise, it might set the key after the first
// release. The second release follows shortly, in case the requests arrived out of order. The third follows a node timeout
// later, in case the node is slow.
const (
	never confirmations = iota
	once
	twice
	thrice
)

// A Receipt is the result of one release on one node.
type Receipt struct {
	protocol.Answer
	Err   error
	Early bool // when the release was sent, the client library could still send an acquire of the value
}

// Owed returns the debt to a node that has not received the release q.
func (l Ledger) Owed(q *request.Spec) Debt {
	switch {
	case l.key == looming:
		return Debt{times: thrice, several: q.Reused}
	case l.key == strayed && q.Final:
		return Debt{}
	case l.key == strayed: // the release of the other attempt goes first
		return Debt{times: thrice, several: q.Reused, Delay: soon(q)}
	case l.key == absent && !(l.entry && q.Again):
		return Debt{}
	}
	return Debt{times: once}
}

// OwedAfter returns the debt to a node that has received the release q for the first time.
func (l Ledger) OwedAfter(q *request.Spec, r Receipt) Debt {
	d := l.Owed(q)
	d.several = d.several || l.entry || r.Early
	return d.After(q, r)
}

// After returns what is left of d after the node has received the release q.
func (d Debt) After(q *request.Spec, r Receipt) Debt {
	deleted := r.State == protocol.Yes && q.Permits == nil // the queue of permits does not tell whether it had an entry
	switch {
	case r.Err != nil: // the server may be loading, busy, or not yet a master
		return d.again(d.times, 0)
	case r.Queued && !q.Final: // the entry remains, but is not worth the risk of repeating a final release
		return d.again(d.times, 0)
	case deleted && q.Final: // Exclusion: see request.Spec.Final
		return Debt{}
	case !d.Looms(), deleted && !d.several:
		if r.Early {
			return d.again(d.times, 0)
		}
		return Debt{}
	case deleted:
		return d.again(d.times, soon(q))
	case d.times == thrice:
		return d.again(twice, soon(q))
	}
	return d.again(once, q.Limits.Timeout)
}

// Plus returns one debt for two equal releases, such as those of two calls of Unlock.
func (d Debt) Plus(other Debt) Debt {
	d.times = max(d.times, other.times)
	d.several = true
	return d
}

// Paid reports whether nothing is owed.
func (d Debt) Paid() bool { return d.times == never }

// Looms reports whether an acquire is still likely to set the key after a release.
func (d Debt) Looms() bool { return d.times > once }

func (d Debt) again(times confirmations, delay time.Duration) Debt {
	return Debt{Delay: delay, times: times, several: d.several}
}

// soon returns how long an acquire that the release q has overtaken needs to arrive.
func soon(q *request.Spec) time.Duration { return min(reordered, q.Limits.Timeout) }
