package request

import "time"

// This file adapts a request to one node. The functions change their receiver, so the caller needs its own copy of the request.
//
// They return no new request, as those of variant.go do, because each such result takes several hundred bytes of stack. The
// goroutine of each node would then have to move to a larger stack in each call.

// SetQuorumTimeout changes the QuorumTimeout: see [Limits.Within].
func (q *Spec) SetQuorumTimeout(quorumTimeout time.Duration) {
	q.Limits = q.Limits.Within(quorumTimeout)
}

// SetAwaited gives the awaited request q a QuorumTimeout, even if q has a hard limit. The pool receives the timeout forClient in
// any case.
func (q *Spec) SetAwaited(quorumTimeout, forClient time.Duration) {
	q.Hard = false
	q.QuorumTimeout = quorumTimeout
	q.ForClient = forClient
}

// ClearBarrier records that the Barrier has fallen.
func (q *Spec) ClearBarrier() { q.Barrier = nil }

// SetInbox names the channel on which the node notifies this process. The parameter open tells whether the process is
// subscribed, and tested whether the node has shown that it can publish there.
func (q *Spec) SetInbox(name string, open, tested bool) {
	q.Inbox = name
	q.Listens = q.Listens && open
	q.TestInbox = q.Listens && !tested
}

// SetEntry tells the release q whether the node may have an entry of the value. Only then does q leave the wait queue.
func (q *Spec) SetEntry(possible bool) { q.Again = q.Again && possible }

// SetLook sets [protocol.Request.Look], which depends on the servers that the node's client has seen.
func (q *Spec) SetLook(look string) { q.Look = look }
