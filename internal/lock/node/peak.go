package node

import (
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/pool"
)

// In a peak, tries fill the client's queue for connections. Renewals, releases and the program's own commands would wait
// behind them for seconds. A try therefore leaves that queue after 5 % of the expiry, and joins its end again. A try
// stays only while few requests do, so that calls still succeed if the program fills the queue itself.

// stay reports whether an attempt of req may wait in the client's queue for its whole timeout. If so, the caller must call
// endStay when that attempt has returned.
func (n *Node) stay(req *nodeRequest) bool {
	yields := req.yields()
	full := int(n.staying.Add(1)) > n.poolSize.stayingTries()
	if full && yields {
		n.endStay()
		return false
	}
	return true
}

// endStay undoes a successful call of stay.
func (n *Node) endStay() { n.staying.Add(-1) }

// yields reports whether r lets other commands go first. A cleanup for which no call waits does so too, because it is repeated.
func (r *nodeRequest) yields() bool {
	cleansUpAfterTry := r.CleansUp() && r.Recurrence != request.Unlocking
	return r.IsTry() || (cleansUpAfterTry && !r.Caller.Needs())
}

// requeue is called when the only attempt of a request has left the client's queue with the given error. It sends the request
// again, or returns the reason to give up. A new try of the call would cost more: a retry delay, a script, and the release
// of the keys on other nodes.
func (h *hedgedRequest) requeue(err error) error {
	if h.node.Condition(time.Now(), h.Limits.Timeout) != Unresponsive { // in a stall, the try has its whole quorum timeout
		h.inPeak += time.Since(h.sent)
	}
	if !h.worthRequeuing() {
		return message.Errorf("%w: the client had no free connection", noAnswerFor(time.Since(h.start)))
	}
	if errors.Is(err, pool.ErrNotSent) { // never behind a wrapper
		h.attempts--
	}
	h.send()
	return nil
}

// A try rejoins the client's queue only until it has waited there for 1/peakShare of the expiry. The validity counts from the
// first attempt, and in a peak, the first renewal needs much time.
const peakShare = 3

// worthRequeuing reports whether a grant would still be useful.
func (h *hedgedRequest) worthRequeuing() bool {
	return h.inPeak < h.Expiry/peakShare && h.left() > 0 && (h.Caller.Needs() || h.IsLastRelease())
}
