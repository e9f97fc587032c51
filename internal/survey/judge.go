package survey

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A Verdict is the state of a lock, derived from the answers of all nodes.
type Verdict string

const (
	Held      Verdict = "held"      // the key has the same value on a quorum of the nodes, or see Lock.Minority
	Free      Verdict = "free"      // the lock is free on a quorum of the nodes
	Undecided Verdict = "undecided" // the nodes disagree, for example because clients are competing for the lock
	Unknown   Verdict = "unknown"   // too few nodes have answered to form a quorum
)

// Decided reports whether further answers cannot change v.
func (v Verdict) Decided() bool { return v == Held || v == Free }

// A Lock is the state of a lock.
type Lock struct {
	Verdict Verdict
	Value   string        // the value of the key, if the lock is held
	TTL     time.Duration // how much longer a quorum has that key: see [protocol.Entry]
	Waiting int           // the length of the longest wait queue
	Readers int           // how many readers hold the lock
	Partial bool          // other readers have entries on too few of the nodes that have answered

	// Minority means that the holder has no quorum under this rule, as in a move between servers. It has the only value on
	// the nodes, and its keys leave no quorum for another client. TTL is then the time for which they do so.
	Minority bool

	// Contested means that the lock is undecided, although the keys of one value leave no quorum for another client. The
	// other values might only be the failing attempts of waiting clients: see [Reread].
	Contested bool
}

// Settled reports whether further answers can change neither the verdict nor the number of readers.
func (l Lock) Settled() bool { return l.Verdict.Decided() && !l.Partial && !l.Minority }

// Judge derives the state of a lock from the reply of each node.
func Judge(rule quorum.Rule, replies []Reply[protocol.Entry]) Lock {
	if !Agree(rule, replies, func(protocol.Entry) bool { return true }) {
		return Lock{Verdict: Unknown}
	}
	l := Lock{Verdict: Undecided}
	for _, r := range replies {
		if r.Err != nil {
			continue
		}
		e := r.Value
		l.Waiting = max(l.Waiting, e.Waiting)
		lasts := func(other protocol.Entry) bool {
			return other.Held == e.Held && other.Value == e.Value && !longer(e.TTL, other.TTL)
		}
		switch {
		case !Agree(rule, replies, lasts):
		case !e.Held:
			l.Verdict = Free
		case l.Verdict != Held || longer(e.TTL, l.TTL):
			l.Verdict, l.Value, l.TTL = Held, e.Value, e.TTL
		}
	}
	if l.Verdict == Undecided {
		l = l.withSoleHolder(rule, replies)
	}
	if l.Value == protocol.ReadersMarker {
		return l.withReaders(rule, replies)
	}
	return l
}

// withSoleHolder decides an undecided lock if the nodes show only one value, whose keys leave no quorum for another
// client. With several values, such keys make the lock contested. A silent node counts as free.
func (l Lock) withSoleHolder(rule quorum.Rule, replies []Reply[protocol.Entry]) Lock {
	values := keysByValue(replies)
	for value, keys := range values {
		ttl, blocked := keys.Block(rule)
		if !blocked {
			continue
		}
		if len(values) == 1 {
			return Lock{Verdict: Held, Value: value, TTL: ttl, Waiting: l.Waiting, Minority: true}
		}
		l.Contested = true
	}
	return l
}

// keysByValue groups the keys that the nodes have reported.
func keysByValue(replies []Reply[protocol.Entry]) map[string]Keys {
	values := make(map[string]Keys)
	for i, r := range replies {
		e := r.Value
		if r.Err != nil || !e.Held {
			continue
		}
		if values[e.Value] == nil {
			values[e.Value] = make(Keys)
		}
		values[e.Value][i] = e.TTL
	}
	return values
}

// longer reports whether the time to live a is longer than b.
func longer(a, b time.Duration) bool {
	return b != protocol.NoExpiry && (a == protocol.NoExpiry || a > b)
}
