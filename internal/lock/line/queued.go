package line

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/pool"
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
//	after 1 to 250 ms, depending on its place           only if the nodes cannot notify it, and see waitRules.keepsDelays
//	its Locker has released the lock, or a call begins  only if the nodes cannot notify it
//	at both of these times, whatever its retry delays   the lock is released without handoffs: see silentTTL
//	a subscription has begun or ended                   notifications may have been lost
//	one or two round trips after a split vote           no client has a quorum
//
// If a notification grants its booking, it holds the lock without asking.
type queued struct {
	*waiter
	attempt *lease.Lease // call.lease while it may have keys or entries; nil if the next request needs a new value
	splits  int          // how often in a row the vote was split

	yielded time.Time // when a reader last gave up its rank after a split vote, or the zero time

	holder      string    // the value of the holder in the latest answers
	holderSince time.Time // when the nodes first reported that value
}

// queueUp blocks until the lock is acquired, the tries are used up, ctx has ended, or the Locker is closed. It returns nil
// if the lock was acquired. The last argument is the outcome of an earlier try of the call, or nil.
func (c *call) queueUp(ctx context.Context, s waitRules, first *lease.Outcome) *lease.Failure {
	l := c.line
	w := c.newWaiter(s)
	k := &queued{waiter: w}
	w.kind = k
	defer w.finish(ctx)
	if first != nil {
		k.adopt(first)
	}
	if w.last.Answers == nil && l.queue.ambiguous(ctx, s.queueName()) {
		if done, failure := k.findHolder(ctx); done {
			return failure
		}
	}
	w.enter(ctx, holderOf(&w.last.Tally))
	w.seating = l.queue.seatingOf(w.member)
	if w.failure == nil {
		return w.run(ctx)
	}
	switch {
	case !w.seating.seated(): // any keys of the failed try would block the goroutine with the seat, which waits for a notification
		k.release(ctx, true)
	case w.last.Resent: // Exclusion: a late attempt can set the key, which is safe to release only if no lock had its value
		k.release(ctx, false)
	default:
		k.resolve(ctx)
	}
	w.beginWait()
	if !k.learnsReasonNext() {
		w.sendReport(ctx)
	}
	if !w.tries.isLast() {
		w.nextTry(false) // the first retry delay includes the time to join the queues
	}
	failure := w.run(ctx)
	w.sendReport(ctx) // in case the call has ended before its next request
	return failure
}

// learnsReasonNext reports whether a plain SET has found a key, and a request follows at once that tells whether the key ever
// expires. A call without a time limit never returns an error, so only the report of its wait can name that reason.
func (k *queued) learnsReasonNext() bool {
	return k.failure.Has(lease.Taken) && k.last.Answers == nil && k.seating.seated()
}

// adopt records the outcome of a failed try that has not used the wait queues.
func (k *queued) adopt(o *lease.Outcome) {
	k.last = *o
	k.failure = o.Failure
	k.attempt = k.lease
	k.attempt.Reuse()
}

// findHolder tries to acquire the lock without joining a queue. If the lock is taken, the value of its holder shows
// whether other goroutines wait for the same lock. If done is true, the call ends with that result.
func (k *queued) findHolder(ctx context.Context) (done bool, failure *lease.Failure) {
	k.release(ctx, false)
	if !k.leaveFree(ctx) {
		return true, k.failed(ctx)
	}
	if failure := k.newLease(); failure != nil {
		return true, failure
	}
	switch o := k.acquire(ctx, lease.Try{Explain: true}); {
	case o.Won:
		return true, nil
	case o.Ended || o.Permanent:
		return true, k.lease.Abort(ctx, &o)
	default:
		k.adopt(&o)
		return false, nil
	}
}

// ask asks the nodes for the lock, and joins the wait queues of the nodes on which another client holds the lock.
func (k *queued) ask(ctx context.Context) *lease.Failure {
	if k.view.at.IsZero() && !k.leaveFree(ctx) {
		return k.failed(ctx)
	}
	if k.attempt == nil {
		if failure := k.newLease(); failure != nil {
			return failure
		}
		k.attempt = k.lease
	}
	attempt := k.attempt
	k.listen(ctx, attempt.Value()) // before the request, so that no notification is missed
	entry := k.entry()
	notices := k.takeNotices()
	if len(k.member.prompt) > 0 {
		<-k.member.prompt
	}
	k.line.queue.recordRequest(k.member)
	k.last = k.acceptOrJoin(ctx, notices, entry)
	if k.last.Unreachable() {
		k.line.queue.forgetRefusal(k.member)
	}
	k.record(&k.last)
	k.line.queue.recordValues(k.member, holderOf(&k.last.Tally), attempt.Value())
	if k.last.Won {
		k.recordRelease(notices)
	} else {
		k.observe(ctx, entry.Listens)
	}
	return nil
}

// acceptOrJoin accepts a grant among the notices, or else asks all nodes.
func (k *queued) acceptOrJoin(ctx context.Context, notices []notice, entry lease.Entry) lease.Outcome {
	if slices.ContainsFunc(notices, func(n notice) bool { return k.attempt.IsGrant(n.booking) }) {
		return k.attempt.Accept(ctx)
	}
	return k.attempt.Join(ctx, k.timed(lease.Try{Decides: k.tries.isLast()}), entry)
}

// entry returns what the next request tells the wait queues about the client.
func (k *queued) entry() lease.Entry {
	e := lease.Entry{
		Waited:      min(k.countedWait(), time.Since(k.yielded)),
		Listens:     !k.line.polled(k.Name) && !k.line.starved(), // applies only to the nodes that have a subscription
		JumpsQueue:  k.view.place > 1 && k.view.soon.IsZero() && !k.agree(k.notices),
		ExpectsFree: k.seating.wasFree && k.view.at.IsZero(),
		Patient:     k.outlasts(pool.Reservation + pollSlack),
	}
	if len(k.notices) == 0 { // a notification usually means a new turn
		e.Turn = k.heldFor(time.Now())
	}
	if e.Waited >= pool.Overdue && !k.keepsDelays() {
		e.PollsWithin = k.pollDelay(time.Now()) + 2*k.last.Elapsed + pollSlack
	}
	return e
}

// observe updates the view after a request that has not acquired the lock.
func (k *queued) observe(ctx context.Context, listens bool) {
	o := &k.last
	asked := time.Now().Add(-o.Elapsed)
	k.line.recordPoller(k.Name, k.YieldsToPollers, &o.Tally)
	k.attempt.WaitForRest(ctx, o, k.news) // the nodes that have not answered yet may have granted the lock
	k.checkSubscriptions()
	k.view = k.line.newView(&o.Tally, time.Now())
	k.view.asked = asked
	k.view.booked = o.Answers[0].Booked
	if k.view.booked {
		k.dropInvitations(k.attempt.Booking())
	}
	k.view.listens = k.view.notified && listens
	k.view.notified = k.view.listens && !k.line.releasedSilently(k.Name)
	k.view.polls = !k.view.notified && o.Taken()
	if holder := holderOf(&o.Tally); holder != k.holder || k.holderSince.IsZero() {
		k.holder, k.holderSince = holder, k.view.at
	}
	if k.view.listens || !k.keepsDelays() { // a call that listens polls only after silent releases
		k.view.poll = k.pollDelay(k.view.at)
	}
}

// pollDelay returns how long the first client in a wait queue pauses between two polls, at the given time.
func (k *queued) pollDelay(now time.Time) time.Duration {
	return min(max(k.heldFor(now)/pollShare, minPoll), maxPoll)
}

// heldFor returns how long ago the nodes first reported the holder of their latest answers.
func (k *queued) heldFor(now time.Time) time.Duration {
	if k.holderSince.IsZero() {
		return 0
	}
	return now.Sub(k.holderSince)
}

// try implements [kind]. The request of ask has already tried to acquire the lock.
func (k *queued) try(ctx context.Context) (done bool, failure *lease.Failure) {
	o := &k.last
	switch {
	case o.Won:
		k.endAttempt()
		return true, nil
	case o.Ended:
		k.endAttempt()
		return true, k.interrupted(ctx, k.lease.Abort(ctx, o))
	case o.Permanent || k.tries.over():
		k.endAttempt()
		return true, k.abortLastTry(ctx)
	}
	k.resolve(ctx)
	return false, o.Failure
}

// next implements [kind].
func (k *queued) next() plan {
	if k.view.at.IsZero() {
		return plan{at: atOnce}
	}
	if !k.seating.first { // the first reader of the process watches the lock for the others
		return plan{at: k.view.soon}
	}
	at := k.view.next(k.lock.Expiry, k.CustomDelays)
	if k.YieldsToPollers {
		at = afterFree(at)
	}
	return plan{at, !k.view.skipsTry(k.CustomDelays)}
}

// leave implements [kind].
func (k *queued) leave(ctx context.Context) { k.release(ctx, true) }

// release deletes any keys that the current attempt has set, and leaves the wait queues of the nodes. If handOver is
// true, the nodes hand the lock to the next client.
func (k *queued) release(ctx context.Context, handOver bool) {
	if attempt := k.attempt; attempt != nil {
		k.endAttempt()
		attempt.Leave(ctx, &k.last, handOver)
	}
}

// endAttempt stops the notifications for the current attempt, and clears k.attempt.
func (k *queued) endAttempt() {
	k.stopListening()
	k.attempt = nil
}
