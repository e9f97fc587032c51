package line

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/protocol"
)

// queued is the kind of a goroutine that waits for a plain lock in the wait queues of the nodes, as a writer or as a reader.
// It asks at these times:
//
//	when                                                why
//	a node has notified it                              the node has reserved the lock for it, or it can book the lock
//	its Locker begins to release the lock               the only node probably hands the lock to it
//	the holder's key must have expired                  nodes send no notification when a key expires
//	4 times a second, or at each try, if first in line  the holder may not use wait queues
//	once a second, if further back                      a failover may have ended the subscription
//	after 1 to 250 ms, depending on its place           only if the nodes cannot notify it, without the user's delays
//	its Locker has released the lock, or a call begins  only if the nodes cannot notify it
//	at both of these times, whatever its retry delays   the lock is released without handoffs: see silentTTL
//	a subscription has begun or ended                   notifications may have been lost
//	one or two round trips after a split vote           no client has a quorum
//
// If a notification grants its booking, it holds the lock without asking.
type queued struct {
	line    *Line
	nodes   *round.Nodes
	lock    *lease.Lock
	rules   *waitRules
	redsync compat

	// These parts belong to the waiter.
	call       *call
	view       *view
	tries      *tries
	membership *membership
	inbox      *inbox

	active  *lease.Lease  // call.lease while it may have keys or entries; nil if the next request needs a new value
	last    lease.Outcome // the answers to the latest request
	splits  int           // how often in a row the vote was split
	yielded time.Time     // when a reader last gave up its rank after a split vote, or the zero time

	holder      string    // the value of the holder in the latest answers
	holderSince time.Time // when the nodes first reported that value
}

func (w *waiter) newQueued() *queued {
	return &queued{
		line: w.line, nodes: w.nodes, lock: w.call.lock, rules: w.rules, redsync: w.redsync,
		call: w.call, view: &w.view, tries: &w.tries, membership: &w.membership, inbox: &w.inbox,
	}
}

// queueUp is like [waiter.run], but first enters the queue of the process. The parameter first is the outcome of an earlier
// try of the call, or nil.
func (w *waiter) queueUp(ctx context.Context, first *lease.Outcome) *lease.Failure {
	q := w.newQueued()
	w.kind = q
	defer w.finish(ctx)
	if done, failure := q.enter(ctx, first); done {
		return failure
	}
	if w.membership.ownFailure() == nil { // the call has made no try yet
		return w.run(ctx)
	}
	q.resolveFirstTry(ctx)
	w.call.beginWait(w.rules)
	if !q.learnsReasonNext() {
		w.sendReport(ctx)
	}
	if !w.tries.isLast() {
		w.tries.schedule(false) // the first retry delay includes the time to join the queues
	}
	failure := w.run(ctx)
	w.sendReport(ctx) // in case the call has ended before its next request
	return failure
}

// enter finds the queue of the process for the lock, and enters that queue. If done is true, the call ends with that result.
func (q *queued) enter(ctx context.Context, first *lease.Outcome) (done bool, failure *lease.Failure) {
	if first != nil {
		q.adopt(first)
	}
	if q.last.Answers == nil && q.membership.ambiguous(ctx) {
		if done, failure := q.findHolder(ctx); done {
			return true, failure
		}
	}
	q.membership.enter(ctx, holderOf(&q.last.Tally))
	q.membership.refresh()
	return false, nil
}

// adopt records the outcome of a failed try that has not used the wait queues.
func (q *queued) adopt(o *lease.Outcome) {
	q.last = *o
	q.membership.recordFailure(o.Failure, o)
	q.active = q.call.lease
	q.active.Reuse()
}

// findHolder tries to acquire the lock without joining a queue. If the lock is taken, the value of its holder shows
// whether other goroutines wait for the same lock. If done is true, the call ends with that result.
func (q *queued) findHolder(ctx context.Context) (done bool, failure *lease.Failure) {
	q.release(ctx, false)
	if !q.waitOutGap(ctx) {
		return true, q.call.giveUp(ctx, q.membership.lastFailure())
	}
	q.call.newLease()
	switch o := q.call.acquire(ctx, lease.Try{Explain: true}); {
	case o.Won:
		return true, nil
	case o.Ended || o.Permanent:
		return true, q.call.abort(ctx, &o)
	default:
		q.adopt(&o)
		return false, nil
	}
}

// resolveFirstTry is like [queued.resolve] for a try that has not used the wait queues.
func (q *queued) resolveFirstTry(ctx context.Context) {
	switch {
	case !q.membership.seated(): // any keys of the failed try would block the goroutine with the seat, which waits for a notification
		q.release(ctx, true)
	case q.last.Resent: // Exclusion: a late attempt can set the key, which is safe to release only if no lock had its value
		q.release(ctx, false)
	default:
		q.resolve(ctx)
	}
}

// learnsReasonNext reports whether a plain SET has found a key, and a request follows at once that tells whether the key ever
// expires. A call without a time limit never returns an error, so only the report of its wait can name that reason.
func (q *queued) learnsReasonNext() bool {
	return q.membership.ownFailure().Has(lease.Taken) && q.last.Answers == nil && q.membership.seated()
}

// ask asks the nodes for the lock, and joins the wait queues of the nodes on which another client holds the lock.
func (q *queued) ask(ctx context.Context) *lease.Failure {
	if !q.view.known() && !q.waitOutGap(ctx) {
		return q.call.giveUp(ctx, q.membership.lastFailure())
	}
	if q.active == nil {
		q.call.newLease()
		q.active = q.call.lease
	}
	q.inbox.listen(ctx, q.active.Value()) // before the request, so that no notification is missed
	entry := q.entry()
	notices := q.inbox.takeNotices()
	q.membership.recordRequest()
	q.last = q.acceptOrJoin(ctx, notices, entry)
	q.membership.recordAnswers(&q.last.Tally, q.active.Value())
	q.call.record(&q.last)
	if q.last.Won {
		q.redsync.recordRelease(q.view, notices, &q.last.Tally, q.active.Value())
		q.redsync.prepareRelease(ctx, q.active)
	} else {
		q.observe(ctx, entry)
	}
	return nil
}

// acceptOrJoin accepts a grant among the notices, or else asks all nodes.
func (q *queued) acceptOrJoin(ctx context.Context, notices []notice, entry lease.Entry) lease.Outcome {
	if slices.ContainsFunc(notices, func(n notice) bool { return q.active.IsGrant(n.booking) }) {
		return q.active.Accept(ctx)
	}
	return q.active.Join(ctx, q.call.timed(lease.Try{Decides: q.tries.isLast()}), entry)
}

// entry returns what the next request tells the wait queues about the client.
func (q *queued) entry() lease.Entry {
	e := lease.Entry{
		Waited:      min(q.membership.countedWait(), time.Since(q.yielded)),
		Listens:     !q.redsync.besidePoller() && !q.line.starved(), // applies only to the nodes that have a subscription
		JumpsQueue:  q.view.place > 1 && q.view.soon.IsZero() && !q.inbox.hasQuorum(),
		ExpectsFree: q.membership.wasFree() && !q.view.known(),
		Patient:     q.tries.outlasts(protocol.Reservation + pollSlack),
	}
	if !q.inbox.hasNotices() { // a notification usually means a new turn
		e.Turn = q.heldFor(time.Now())
	}
	if e.Waited >= protocol.Overdue && !q.rules.CustomDelays {
		e.PollsWithin = q.pollDelay(time.Now()) + 2*q.last.Elapsed + pollSlack
	}
	return e
}

// observe replaces the view after a request with the given entry has not acquired the lock.
func (q *queued) observe(ctx context.Context, entry lease.Entry) {
	o := &q.last
	asked := time.Now().Add(-o.Elapsed)
	q.redsync.recordPoller(&o.Tally)
	q.active.WaitForRest(ctx, o, q.inbox.news) // the nodes that have not answered yet may have granted the lock
	q.inbox.checkSubscriptions(&o.Tally)

	q.view.update(&o.Tally, q.nodes.Rule, q.cue(entry), asked, time.Now())
	if q.view.booked {
		q.inbox.dropInvitations(q.active.Booking())
	}
	if holder := holderOf(&o.Tally); holder != q.holder || q.holderSince.IsZero() {
		q.holder = holder
		q.holderSince = q.view.at
	}
	if q.view.hears() || !q.rules.CustomDelays { // a call that listens polls only after silent releases
		q.view.pollEvery(q.pollDelay(q.view.at))
	}
}

// cue returns how the client learns that the lock is free, after a request with the given entry.
func (q *queued) cue(entry lease.Entry) cue {
	switch {
	case !q.last.Taken(): // no quorum can notify either, because only a node with another client's key has an entry
		return bySchedule
	case !entry.Listens, !quorumNotifies(&q.last.Tally, q.nodes):
		return byPolls
	case q.redsync.releasedSilently():
		return byPollsAndNotices
	}
	return byNotices
}

// pollDelay returns how long the first client in a wait queue pauses between two polls, at the given time.
func (q *queued) pollDelay(now time.Time) time.Duration {
	return min(max(q.heldFor(now)/pollShare, minPoll), maxPoll)
}

// heldFor returns how long ago the nodes first reported the holder of their latest answers.
func (q *queued) heldFor(now time.Time) time.Duration {
	if q.holderSince.IsZero() {
		return 0
	}
	return now.Sub(q.holderSince)
}

// try implements [kind]. The request of ask has already tried to acquire the lock.
func (q *queued) try(ctx context.Context) (done bool, failure *lease.Failure) {
	o := &q.last
	switch {
	case o.Won:
		q.endAttempt()
		return true, nil
	case o.Ended:
		q.endAttempt()
		failure := q.call.abort(ctx, o)
		return true, q.call.interrupted(ctx, failure, q.membership.lastFailure())
	case o.Permanent || q.tries.over():
		q.endAttempt()
		return true, q.call.abortLastTry(ctx, o)
	}
	q.resolve(ctx)
	return false, o.Failure
}

// next implements [kind].
func (q *queued) next() plan {
	if !q.view.known() {
		return plan{at: atOnce}
	}
	if !q.membership.first() { // the first reader of the process watches the lock for the others
		return plan{at: q.view.soon}
	}
	at := q.view.next(q.lock.Expiry, q.rules.CustomDelays)
	return plan{at: q.redsync.outsideGap(at), retries: !q.view.skipsTry(q.rules.CustomDelays)}
}

// latest implements [kind].
func (q *queued) latest() *lease.Outcome { return &q.last }

// leave implements [kind].
func (q *queued) leave(ctx context.Context) { q.release(ctx, true) }

// release deletes any keys that the current attempt has set, and leaves the wait queues of the nodes. If handOver is
// true, the nodes hand the lock to the next client.
func (q *queued) release(ctx context.Context, handOver bool) {
	if used := q.active; used != nil {
		q.endAttempt()
		used.Leave(ctx, &q.last, handOver)
	}
}

// endAttempt stops the notifications for the current attempt, and clears q.active.
func (q *queued) endAttempt() {
	q.inbox.stopListening()
	q.active = nil
}
