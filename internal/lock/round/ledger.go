package round

import (
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/pool"
)

// A ledger records what one value may have left on one node. The zero value stands for a value that the client has not
// acquired itself, such as that of WithValue.
type ledger struct {
	key     keyState
	entry   bool // the value may be in a wait queue
	granted bool // according to the node's latest answer, the value has the key

	// releasing means that a release may still take effect although the node has confirmed one: the client has sent it
	// twice, or repeats it in the background.
	releasing bool
}

// A keyState tells whether a node may have a key with the value of a ledger.
type keyState uint8

const (
	inherited keyState = iota // no acquire is recorded, so the key may exist
	absent                    // the node has refused the lock, or was not asked
	present                   // the key may exist, and no request can set it later
	released                  // the node has confirmed the release of a recurring value, so the next try starts afresh
	looming                   // an unanswered acquire can set the key at any time, even after a release
	overtaken                 // a copy of an acquire has ended after another copy, and may have set the key
	recreated                 // such a copy has certainly set the key again
)

// asking returns the ledger while req is under way.
func (l ledger) asking(req *pool.Request) ledger {
	l.key, l.entry = looming, l.entry || joins(req)
	return l
}

// after returns the ledger once req has ended with the given result. The receiver is the ledger before req.
func (l ledger) after(req *pool.Request, a pool.Answer, err error) ledger {
	if l.key == released { // from now on, a key with the value might belong to another call
		l.key = absent
	}
	switch {
	case node.NoEffect(err):
		return l
	case err == nil:
		return l.answered(req, a)
	case l.key != looming && node.Refused(err): // a proxy can return an error although the server has run the command
		l = l.asking(req)
		l.key = present
		return l
	}
	return l.asking(req)
}

// answered implements after for a request that the node has served.
func (l ledger) answered(req *pool.Request, a pool.Answer) ledger {
	inOrder := l.key != looming && !a.Resent
	queued := a.Place != 0 || a.Permits != nil
	l.granted = a.State == pool.Yes && req.Op == pool.Acquire
	switch {
	case !joins(req):
	case l.granted && queued && inOrder: // the node removes the entry when it grants the lock
		l.entry = false
	case queued, a.Resent:
		l.entry = true
	}
	switch {
	case l.key == looming:
	case l.granted:
		l.key = present
	case a.Resent: // an earlier copy of the request may still set the key
		l.key = looming
	}
	return l
}

// confirmed returns the ledger once the node has extended the key.
func (l ledger) confirmed() ledger {
	l.granted = true
	return l
}

// settled returns the ledger once a release has left no debt.
func (l ledger) settled() ledger {
	l.key = released
	return l
}

// joins reports whether req can add its value to a wait queue.
func joins(req *pool.Request) bool { return req.Wait || (req.Permits != nil && !req.Permits.Leave) }

// A receipt tells how far a release has come on one node.
type receipt uint8

const (
	unsent      receipt = iota // the node has not been asked
	unconfirmed                // the request has failed
	deleted                    // the node has found the key, and has released it
	notFound                   // the node has no such key
	stillQueued                // like deleted or notFound, but the node has denied access to the wait queue
)

// receiptOf returns the receipt for the result of the release q.
func receiptOf(q *Request, a pool.Answer, err error) receipt {
	switch {
	case err != nil:
		return unconfirmed
	case a.Queued && !q.Final: // an entry is not worth the risk of a repetition: see Request.Final
		return stillQueued
	case node.Found(a):
		return deleted
	}
	return notFound
}

// A debt consists of the releases that a node must still confirm. The zero value means that nothing is owed.
type debt struct {
	times node.Confirmations
	after time.Duration // the delay before the first release
}

// owed returns what the client owes to a node, given the ledger and the receipt for the release q.
func owed(l ledger, q *Request, r receipt) debt {
	soon := min(node.Reordered, q.Timeout)
	switch {
	case l.key == recreated:
		return debt{times: node.Once}
	case q.Final && (r == deleted || l.key == overtaken):
		return debt{}
	case l.key == overtaken: // the release q goes first
		return debt{node.Thrice, soon}
	case l.key == looming:
		return owedIfLooming(l, q, r, soon)
	case r == deleted, r == notFound:
		return debt{}
	case l.key == absent && !(l.entry && q.Again):
		return debt{}
	}
	return debt{times: node.Once}
}

// owedIfLooming implements owed for a node on which a release can overtake an acquire.
func owedIfLooming(l ledger, q *Request, r receipt, soon time.Duration) debt {
	switch {
	case r == notFound: // this answer is the first confirmation
		return debt{node.Twice, soon}
	case r != deleted:
		return debt{times: node.Thrice}
	case q.Reused, l.entry: // the key may have come from another acquire or from a hand-over
		return debt{node.Thrice, soon}
	}
	return debt{}
}
