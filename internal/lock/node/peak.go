package node

import (
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/pool"
)

// In a peak, tries fill the client's queue for connections. Renewals, releases and the program's own commands would wait
// behind them for seconds. A try therefore leaves that queue after the node timeout, and so does its cleanup. A try stays
// only while few requests do, so that calls still succeed if the program fills the queue itself.

// stay reports whether a copy of req may wait in the client's queue for its whole timeout. If so, the caller must
// decrement n.staying when that copy has returned.
func (n *Node) stay(req *Errand) bool {
	followsTry := req.CleansUp() && !req.Caller.Needs() // a pending release repeats it
	yields := req.IsTry() || followsTry
	if int(n.staying.Add(1)) <= n.poolSize.stayingTries() || !yields {
		return true
	}
	n.staying.Add(-1)
	return false
}

// requeue is called when the only copy of a try has left the client's queue with the given error. It sends the try again,
// or returns the reason to give up.
func (e *exchange) requeue(err error) error {
	waited := time.Since(e.start)
	unsent := errors.Is(err, pool.ErrNotSent)
	switch {
	case !e.Caller.Needs(), waited >= e.requeueLimit():
	case unsent && e.Retries: // the next try has a new validity
	case unsent:
		e.copies--
		e.send()
		return nil
	case !e.Single(): // a wrapper hides whether the try was sent, and an answer saves its releases
		e.send()
		return nil
	}
	return message.Errorf("%w: the client had no free connection", noAnswerFor(waited))
}

// requeueLimit returns for how long a try returns to the client's queue. Redsync waits there for a twentieth of the
// expiry. The validity counts from the first copy, so a later grant would leave too little time for a renewal.
func (e *exchange) requeueLimit() time.Duration {
	wanted := max(MaxPatience, e.Expiry/20)
	return min(wanted, e.Expiry/3, e.Patience)
}
