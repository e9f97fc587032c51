package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/pool"
)

// queued is the kind of a goroutine that waits for a plain lock in the wait queues of the nodes, as a writer or as a reader.
// It asks at these times:
//
//	when                                                why
//	a node has notified it                              the node has handed the lock to it
//	the holder's key must have expired                  nodes send no notification when a key expires
//	4 times a second, or at each try, if first in line  the holder may not use wait queues
//	once a second, if further back                      a failover may have ended the subscription
//	after 1 to 250 ms, depending on its place           only if the nodes cannot notify it, and see Settings.keepsDelays
//	its Locker has released the lock, or a call begins  only if the nodes cannot notify it
//	a subscription has begun or ended                   notifications may have been lost
//	one or two round trips after a split vote           no client has a quorum
type queued struct {
	*waiter
	claim  *round.Claim // nil if the next request needs a new value
	splits int          // how often in a row the vote was split

	yielded time.Time // when a reader last gave up its rank after a split vote, or the zero time

	holder      string    // the value of the holder in the latest answers
	holderSince time.Time // when the nodes first reported that value
}

// Wait blocks until the lock is acquired, the tries are used up, ctx has ended, or the Locker is closed. It returns nil
// if the lock was acquired. If the caller has already tried to acquire the lock, it passes the claim and the outcome of
// that try. Otherwise, it passes nil for both.
func (l *Line) Wait(ctx context.Context, lock Lock, s Settings, c *round.Claim, first *Outcome) error {
	if first == nil && l.pollsFor(&s) {
		return l.Poll(ctx, lock, s)
	}
	w := l.newWaiter(lock, s)
	k := &queued{waiter: w, claim: c}
	w.kind = k
	defer w.finish(ctx)
	if first != nil {
		k.adopt(first)
	}
	if w.last.Answers == nil && l.queue.ambiguous(ctx, s.queueName()) {
		if done, err := k.findHolder(ctx); done {
			return err
		}
	}
	w.enter(ctx, holderOf(&w.last.Tally))
	w.turn = l.queue.turnOf(w.place)
	if w.failure == nil {
		return w.run(ctx)
	}
	if w.turn.seated() {
		k.resolve(ctx)
	} else { // any keys that the failed try has set would block the goroutine that has the seat
		k.release(ctx, false)
	}
	w.reportWait(ctx)
	if !w.tries.isLast() {
		w.nextTry(false) // the first retry delay includes the time to join the queues
	}
	return w.run(ctx)
}

// adopt records the outcome of a failed try that has not used the wait queues.
func (k *queued) adopt(o *Outcome) {
	k.last, k.failure = *o, o.Err
	k.claim.Reused = true
}

// findHolder tries to acquire the lock without joining a queue. If the lock is taken, the value of its holder shows
// whether other goroutines wait for the same lock. If done is true, the call ends with the result err.
func (k *queued) findHolder(ctx context.Context) (done bool, err error) {
	k.release(ctx, false)
	if !k.leaveFree(ctx) {
		return true, k.failed(ctx)
	}
	claim, err := k.lock.Claim()
	if err != nil {
		return true, err
	}
	request := k.lock.Request(pool.Acquire)
	request.Explain = true
	switch o := k.lock.Acquire(ctx, request); {
	case o.Won:
		return true, nil
	case o.Ended || o.Permanent:
		return true, k.lock.Abort(ctx, &o)
	default:
		k.claim = claim
		k.adopt(&o)
		return false, nil
	}
}

// ask asks the nodes for the lock, and joins the wait queues of the nodes on which another client holds the lock.
func (k *queued) ask(ctx context.Context) error {
	if k.view.at.IsZero() && !k.leaveFree(ctx) {
		return k.failed(ctx)
	}
	if k.claim == nil {
		c, err := k.lock.Claim()
		if err != nil {
			return err
		}
		k.claim = c
	}
	c := k.claim
	k.listen(ctx, c.Value) // before the request, so that no notification is missed
	q := k.request()

	// Other goroutines can read c as soon as the lock is acquired.
	c.Overtook = k.view.place > 1 && k.view.soon.IsZero() && !k.agree(k.notices)
	c.Queued, c.Reused = true, true

	k.takeNotices() // all nodes are about to be asked anyway
	if len(k.place.prompt) > 0 {
		<-k.place.prompt
	}
	k.last = k.lock.Acquire(ctx, q)
	k.line.queue.recordValues(k.place, holderOf(&k.last.Tally), c.Value)
	if !k.last.Won {
		k.observe(ctx, q.Listens)
	}
	return nil
}

// request returns the next request of ask.
func (k *queued) request() request.Request {
	q := k.lock.Request(pool.Acquire)
	q.Wait, q.Again, q.Reused = true, k.claim.Queued, k.claim.Reused
	q.ReportNext = len(k.line.nodes.All) > 1 || k.Shares // see Claim.Next and Line.HandsOver
	q.Listens = !k.line.polled(k.Name)                   // each node clears this field unless it has a subscription
	q.Decides = k.tries.isLast()
	q.Waited = min(k.claimedWait(), time.Since(k.yielded))
	if q.Waited >= pool.Overdue && !k.keepsDelays() {
		q.PollsWithin = k.pollDelay(time.Now()) + 2*k.last.Elapsed + pollSlack
	}
	return q
}

// observe updates the view after a request that has not acquired the lock.
func (k *queued) observe(ctx context.Context, listens bool) {
	o := &k.last
	k.line.recordPoller(k.Name, k.Shares, &o.Tally)
	if !o.Ended && o.Round != nil { // the nodes that have not answered yet may have granted the lock
		o.Round.WaitForRemaining(ctx, &o.Tally, round.RemainingDeadline(k.Timeout, o.Elapsed))
	}
	k.checkSubscriptions()
	k.view = k.line.newView(&o.Tally, time.Now())
	k.view.notified = k.view.notified && listens
	k.view.polls = !k.view.notified && o.Taken()
	if holder := holderOf(&o.Tally); holder != k.holder || k.holderSince.IsZero() {
		k.holder, k.holderSince = holder, k.view.at
	}
	if !k.keepsDelays() {
		k.view.poll = k.pollDelay(k.view.at)
	}
}

// pollDelay returns how long the first client in a wait queue pauses between two polls, at the given time.
func (k *queued) pollDelay(now time.Time) time.Duration {
	var held time.Duration
	if !k.holderSince.IsZero() {
		held = now.Sub(k.holderSince)
	}
	return min(max(held/pollShare, minPoll), maxPoll)
}

// try implements [kind]. The request of ask has already tried to acquire the lock.
func (k *queued) try(ctx context.Context) (done bool, err error) {
	o := &k.last
	switch {
	case o.Won:
		k.endAttempt()
		return true, nil
	case o.Ended:
		k.endAttempt()
		return true, k.interrupted(ctx, k.lock.Abort(ctx, o))
	case o.Permanent || k.tries.over():
		k.endAttempt()
		return true, k.lock.Abort(ctx, o)
	}
	k.resolve(ctx)
	return false, o.Err
}

// next implements [kind].
func (k *queued) next() plan {
	if k.view.at.IsZero() {
		return plan{at: atOnce}
	}
	if !k.turn.first { // the first reader of the process watches the lock for the others
		return plan{at: k.view.soon}
	}
	at := k.view.next(k.Expiry, k.CustomDelays)
	if k.Shares {
		at = afterFree(at)
	}
	return plan{at, !k.view.skipsTry(k.CustomDelays)}
}

// leave implements [kind].
func (k *queued) leave(ctx context.Context) { k.release(ctx, true) }

// release deletes any keys that the current attempt has set, and leaves the wait queues of the nodes. If handOver is
// true, the nodes hand the lock to the next client.
func (k *queued) release(ctx context.Context, handOver bool) {
	if c := k.claim; c != nil {
		k.endAttempt()
		k.line.nodes.Abort(ctx, c, k.lock.Request(pool.Release), &k.last.Tally, round.RemainingDeadline(k.Timeout, k.last.Elapsed), handOver)
	}
}

// endAttempt stops the notifications for the current attempt, and clears k.claim.
func (k *queued) endAttempt() {
	k.stopListening()
	k.claim = nil
}
