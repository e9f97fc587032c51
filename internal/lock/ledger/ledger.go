// Package ledger decides whether a release is owed, and when it is repeated. A [Ledger] records what a value may have left
// on a node, and a [Debt] is what the node must still confirm. The package sends nothing: package round passes each unpaid
// debt to package node, which repeats the release. The debt of a recurring value waits for the next try of its call.
//
// Invariant: a debt is paid only if no key and no queue entry can remain, or if a repetition could admit a second holder.
package ledger

import (
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A Ledger records what one value may have left on one node. The zero value stands for a value that the client has not
// acquired itself, such as that of WithValue.
type Ledger struct {
	key     keyState
	entry   bool // the value may be in a wait queue
	granted bool // according to the node's latest answer, the value has the key
	taken   bool // according to the node's latest answer to an acquire, another value has the key

	// releasing means that a release may still take effect although the node has confirmed one: the client has sent it
	// twice, or repeats it in the background.
	releasing bool

	undone  bool // see Undone
	inDoubt bool // see InDoubt
}

// A keyState tells whether a node may have a key with the value of a ledger.
type keyState uint8

const (
	inherited keyState = iota // no acquire is recorded, so the key may exist
	absent                    // the node has refused the lock, or was not asked
	present                   // the key may exist, and no request can set it later
	looming                   // an unanswered acquire can set the key at any time, even after a release
	strayed                   // an attempt of an acquire has ended after another attempt, and may have set the key
	recreated                 // such an attempt has certainly set the key again
)

// New returns the ledger of a value that no node has seen.
func New() Ledger { return Ledger{key: absent} }

// OfWinner returns the ledger of a value with which another client has acquired the lock on several nodes. A node that has refused
// that client still has the value in its wait queue.
func OfWinner() Ledger { return Ledger{key: inherited, entry: true} }

// OfStray returns the ledger of an attempt of an acquire that another attempt has overtaken. The flag tells whether both attempts
// have created the key.
func OfStray(anew bool) Ledger {
	if anew {
		return Ledger{key: recreated}
	}
	return Ledger{key: strayed}
}

// Asking returns the ledger while req is under way.
func (l Ledger) Asking(req *request.Spec) Ledger {
	l.key = looming
	l.undone = false
	l.entry = l.entry || req.Joins()
	return l
}

// After returns the ledger once req has ended with the given result. The receiver is the ledger before req.
func (l Ledger) After(req *request.Spec, a protocol.Answer, err error) Ledger {
	switch {
	case request.NoEffect(err):
		return l
	case err == nil:
		return l.answered(req, a)
	case l.key != looming && request.Refused(err): // a proxy can return an error although the server has run the command
		l = l.Asking(req)
		l.key = present
		return l
	}
	return l.Asking(req)
}

// answered implements After for a request that the node has served.
func (l Ledger) answered(req *request.Spec, a protocol.Answer) Ledger {
	inOrder := l.key != looming && !a.Resent
	queued := a.Place != 0 || a.Permits != nil
	l.granted = a.State == protocol.Yes && req.Op == protocol.Acquire
	l.undone = false
	l.taken = a.State == protocol.Other
	switch {
	case !req.Joins():
	case l.granted && queued && inOrder: // the node removes the entry when it grants the lock
		l.entry = false
	case queued, a.Resent:
		l.entry = true
	}
	switch {
	case l.key == looming:
	case l.granted:
		l.key = present
	case a.Resent: // an earlier attempt of the request may still set the key
		l.key = looming
	}
	return l
}

// Released returns the ledger once the node has answered a release, after which the given debt is left.
func (l Ledger) Released(a protocol.Answer, rest Debt) Ledger {
	l.granted = false
	l.releasing = a.Resent || !rest.Paid()
	return l
}

// Doubting returns the ledger once a resent release has found another holder.
func (l Ledger) Doubting() Ledger {
	l.inDoubt = true
	return l
}

// InDoubt reports whether a resent release has found another holder. Either the first attempt has deleted the key, or a
// restart has both deleted the key and broken the connection of that attempt.
func (l Ledger) InDoubt() bool { return l.inDoubt }

// AfterUndoing returns the ledger once the client has returned the release q, which follows a failed try with a recurring
// value, and leaves the given debt.
func (l Ledger) AfterUndoing(q *request.Spec, rest Debt) Ledger {
	l.undone = q.Again // otherwise the value stays in the wait queue
	if rest.Paid() {   // from now on, a key with the value might belong to another call
		l.key = absent
	}
	return l
}

// Undone reports whether the latest acquire of a recurring value has had its one release.
func (l Ledger) Undone() bool { return l.undone }

// Granted reports whether the value has the key, according to the node's latest answer.
func (l Ledger) Granted() bool { return l.granted }

// Missed reports whether no request has set the key, and none has found the key of another value.
func (l Ledger) Missed() bool { return l.key == absent && !l.taken }

// MayHaveEntry reports whether the value may be in a wait queue.
func (l Ledger) MayHaveEntry() bool { return l.entry }

// Looms reports whether an unanswered acquire can set the key at any time.
func (l Ledger) Looms() bool { return l.key == looming }

// Releasing reports whether a release may still take effect although the node has confirmed one.
func (l Ledger) Releasing() bool { return l.releasing }
