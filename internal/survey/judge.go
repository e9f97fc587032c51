package survey

import (
	"time"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A Verdict is the state of a lock, derived from the answers of all nodes.
type Verdict string

const (
	Held      Verdict = "held"      // the key has the same value on a quorum of the nodes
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
	TTL     time.Duration // how much longer a quorum has that key: see [pool.Entry]
	Waiting int           // the length of the longest wait queue
	Readers int           // how many readers hold the lock
	Partial bool          // other readers have entries on too few of the nodes that have answered
}

// Settled reports whether further answers can change neither the verdict nor the number of readers.
func (l Lock) Settled() bool { return l.Verdict.Decided() && !l.Partial }

// Judge derives the state of a lock from the reply of each node.
func Judge(rule quorum.Rule, replies []Reply[pool.Entry]) Lock {
	if !Agree(rule, replies, func(pool.Entry) bool { return true }) {
		return Lock{Verdict: Unknown}
	}
	l := Lock{Verdict: Undecided}
	for _, r := range replies {
		if r.Err != nil {
			continue
		}
		e := r.Value
		l.Waiting = max(l.Waiting, e.Waiting)
		lasts := func(other pool.Entry) bool {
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
	if l.Value == pool.ReadersMarker {
		return l.withReaders(rule, replies)
	}
	return l
}

// longer reports whether the time to live a is longer than b.
func longer(a, b time.Duration) bool { return b != pool.NoExpiry && (a == pool.NoExpiry || a > b) }
