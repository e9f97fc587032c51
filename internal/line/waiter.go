package line

import (
	"context"
	"math"
	"time"

	"github.com/redlatch/redlatch/internal/round"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A waiter is a goroutine that waits for a lock. As soon as it is the first in the queue of its process, it joins the
// wait queues of the nodes. From then on, it asks the nodes for the lock at these times:
//
//	when                                                why
//	a node has notified it                              the node has handed the lock to it
//	the holder's key must have expired                  nodes send no notification when a key expires
//	4 times a second, or at each try, if first in line  the holder may not use wait queues
//	once a second, if further back                      a failover may have ended the subscription
//	after 1 to 250 ms, depending on its place           only if the nodes cannot notify it
//	its Locker has released the lock, or a call begins  only if the nodes cannot notify it
//	a subscription has begun or ended                   notifications may have been lost
//	one or two round trips after a split vote           no client has a quorum
//
// Only the waiting goroutine calls the methods, unless their comments say otherwise.
type waiter struct {
	Settings
	line  *Line
	lock  Lock
	place *place
	since time.Time // when the goroutine began to wait

	claim      *round.Claim // nil if the next try needs a new value
	registered bool         // the claim is registered with the subscription
	last       Outcome      // the result of the latest attempt
	view       view         // summarizes the answers to the latest attempt

	holder      string    // the value of the holder in the latest answers
	holderSince time.Time // when the nodes first reported that value

	waited bool // the lock was taken, or other goroutines were already waiting for it

	splits int // how often in a row the vote was split

	try     int       // the number of the current try
	nextTry time.Time // when the next try is due
	until   time.Time // when the last try is due, because of MaxWait

	// These channels wake the goroutine while it is in the nodes' wait queues.
	handed chan quorum.Set // receives the nodes that have handed the lock to this goroutine; has room for each node twice
	again  chan struct{}   // signals that the goroutine must ask the nodes again; has room for one signal
}

// Wait blocks until the lock is acquired, the tries are used up, ctx has ended, or the Locker is closed. It returns nil
// if the lock was acquired. If the caller has already tried to acquire the lock, it passes the claim and the outcome of
// that try. Otherwise, it passes nil for both.
func (l *Line) Wait(ctx context.Context, lock Lock, s Settings, c *round.Claim, first *Outcome) error {
	if first == nil && s.Shares && l.polled(s.Name) {
		return l.Poll(ctx, lock, s)
	}
	w := &waiter{Settings: s, line: l, lock: lock, since: time.Now(), claim: c}
	if first != nil {
		w.since = w.since.Add(-first.Elapsed)
	}
	w.until = w.since.Add(s.MaxWait)
	w.countTry()
	if first != nil {
		w.adopt(first)
	}
	if l.queue.ambiguous(ctx, s.Name) {
		if done, err := w.findHolder(ctx); done {
			return err
		}
		first = &w.last
	}
	p := l.queue.enter(ctx, s.Name, holderOf(&w.last.Tally))
	w.place = p
	defer l.queue.leave(p) // runs last, even if a user callback panics
	defer w.release(ctx, true)
	if first != nil {
		l.queue.recordFailure(p, first.Err)
		if p.isFirst() {
			w.resolve(ctx)
		} else { // any keys that the failed try has set would block the first goroutine in the queue
			w.release(ctx, false)
		}
	}
	if first != nil || !p.isFirst() {
		w.reportWait(ctx)
	}
	err := w.queue(ctx, p)
	if err == nil {
		w.end()
	}
	l.recordWait(s.Name, w.waited)
	return err
}

// adopt records the outcome of a failed try that has not used the wait queues.
func (w *waiter) adopt(o *Outcome) {
	w.last = *o
	w.claim.Reused = true
}

// findHolder tries to acquire the lock without joining a queue. If the lock is taken, the value of its holder shows
// whether other goroutines wait for the same lock. If done is true, the call ends with the result err.
func (w *waiter) findHolder(ctx context.Context) (done bool, err error) {
	w.release(ctx, false)
	if w.Shares && !w.line.leaveFree(ctx, w.until) {
		return true, w.lock.Failed(ctx, w.last.Err)
	}
	if w.claim, err = w.lock.Claim(); err != nil {
		return true, err
	}
	request := w.lock.Request(pool.Acquire)
	request.Explain = true
	switch o := w.lock.Acquire(ctx, request); {
	case o.Won:
		return true, nil
	case o.Ended || o.Permanent:
		return true, w.lock.Abort(ctx, &o)
	default:
		w.adopt(&o)
		return false, nil
	}
}

// reportWait calls the ReportWait method of the Lock, but only once.
func (w *waiter) reportWait(ctx context.Context) {
	if !w.waited {
		w.waited = true
		w.lock.ReportWait(ctx, w.last.Err)
	}
}

// countTry counts a try, and sets the time of the next one.
func (w *waiter) countTry() {
	w.try++
	if !time.Now().Before(w.until) {
		w.try = w.Tries
	}
	if w.try >= w.Tries {
		return
	}
	delay := w.lock.RetryDelay(w.try)
	if w.view.at.IsZero() || w.skipsTry() {
		delay = max(delay, minPoll) // a delay of 0 without a request would be a busy loop
	}
	w.nextTry = time.Now().Add(delay)
	if w.until.Before(w.nextTry) {
		w.nextTry = w.until
	}
}

// skipsTry reports whether the goroutine can rely on notifications instead of sending a request after each retry delay.
func (w *waiter) skipsTry() bool { return w.view.skipsTry(w.CustomDelays) }

// queue waits until the goroutine is the first in the queue of this process. Then it waits in the wait queues of the
// nodes.
func (w *waiter) queue(ctx context.Context, p *place) error {
	// If the tries are unlimited, the timer is needed only for the end of MaxWait.
	unlimited := w.Tries == math.MaxInt && !w.CustomDelays
	if unlimited {
		w.nextTry = w.until
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		if !time.Now().Before(w.nextTry) {
			if w.countTry(); w.try >= w.Tries {
				w.release(ctx, false) // the last try has a new value, so the keys of a split first try would stay
				_, err := w.line.try(ctx, w.lock, &w.Settings, true, true)
				return err
			}
		}
		timer.Reset(time.Until(w.nextTry))
		select {
		case <-p.first:
			if unlimited {
				w.countTry()
			}
			return w.waitAtNodes(ctx, p)
		case <-timer.C:
		case <-ctx.Done():
		case <-w.line.closed:
			return w.failed(ctx)
		}
	}
	return w.failed(ctx)
}

// failed returns the error for a goroutine that stops waiting. The error explains why the latest attempt to acquire the
// lock failed, even if another goroutine of this process made that attempt.
func (w *waiter) failed(ctx context.Context) error {
	return w.lock.Failed(ctx, w.line.queue.lastFailure(w.place))
}

// waitAtNodes joins the nodes' wait queues, and blocks until the goroutine acquires the lock or gives up.
func (w *waiter) waitAtNodes(ctx context.Context, p *place) error {
	if w.Shares && !w.line.leaveFree(ctx, w.until) {
		return w.failed(ctx)
	}
	// The channels have room for every notification that may arrive while the goroutine asks the nodes. If a channel
	// does fill up, further signals can be dropped, because the buffered ones already cause a new request.
	w.handed, w.again = make(chan quorum.Set, 2*len(w.line.nodes.All)), make(chan struct{}, 1)
	for {
		last := w.try >= w.Tries
		select {
		case <-w.line.closed: // the Locker may have been closed before this goroutine began to wait
			return w.failed(ctx)
		default:
		}
		if w.mustPoll() {
			return w.poll(ctx, p)
		}
		if err := w.ask(ctx); err != nil {
			return err
		}
		switch {
		case w.last.Won:
			return nil
		case last || w.last.Permanent || w.last.Ended || !time.Now().Before(w.until):
			w.end()
			err := w.lock.Abort(ctx, &w.last)
			// This attempt was interrupted, so the error of an earlier attempt is more useful.
			if w.last.Ended && w.line.queue.lastFailure(w.place) != nil {
				return w.failed(ctx)
			}
			return err
		}
		w.line.queue.recordFailure(p, w.last.Err)
		w.reportWait(ctx)
		w.resolve(ctx)
		if !w.mustPoll() && !w.waitForEvent(ctx) {
			return w.failed(ctx)
		}
	}
}

// mustPoll reports whether the goroutine must poll instead of waiting in a queue, because other clients also poll for
// the lock.
func (w *waiter) mustPoll() bool { return w.Shares && w.line.polled(w.Name) }

// poll leaves all queues, waits until the next try is due, and then polls for the lock.
func (w *waiter) poll(ctx context.Context, p *place) error {
	w.release(ctx, true)
	w.line.queue.leave(p)
	if !pause(ctx, w.line.closed, time.Until(w.nextTry)) {
		return w.failed(ctx)
	}
	return w.line.poll(ctx, w.lock, w.Settings, w.try+1, w.until)
}

// ask asks the nodes for the lock, and joins the wait queues of the nodes on which another client holds the lock.
func (w *waiter) ask(ctx context.Context) error {
	if w.claim == nil {
		c, err := w.lock.Claim()
		if err != nil {
			return err
		}
		w.claim = c
	}
	c := w.claim
	q := w.lock.Request(pool.Acquire)
	q.Wait, q.Again, q.ReportNext = true, c.Queued, len(w.line.nodes.All) > 1
	q.Listens = !w.line.polled(w.Name) // each node clears this field unless it has a subscription
	if !w.registered {                 // register before sending the request, so that no notification is missed
		w.registered = true
		w.line.subscriptions.add(w.line.nodes.Scopes.Watch(ctx), w, c.Value)
	}
	c.Queued = true // set this now: once the lock is acquired, other goroutines can read c
	if q.Waited = time.Since(w.since); q.Waited >= pool.Overdue {
		q.PollsWithin = w.pollDelay(time.Now()) + 2*w.last.Elapsed + pollSlack
	}
	q.Decides = w.try >= w.Tries
	q.Reused, c.Reused = c.Reused, true
	for len(w.handed) > 0 {
		<-w.handed // discard old notifications, because all nodes are about to be asked anyway
	}
	if len(w.place.try) > 0 {
		<-w.place.try
	}
	w.last = w.lock.Acquire(ctx, q)
	w.line.queue.recordValues(w.place, holderOf(&w.last.Tally), c.Value)
	if w.last.Won { // do not modify c any more, because other goroutines can now read it
		return nil
	}
	w.line.recordPoller(w.Name, w.Shares, &w.last.Tally)
	if o := &w.last; !o.Ended && o.Round != nil { // the nodes that have not answered yet may have granted the lock
		o.Round.WaitForRemaining(ctx, &o.Tally, round.RemainingDeadline(w.Timeout, o.Elapsed))
	}
	for i, a := range w.last.Answers {
		if a.NotSubscribed {
			w.line.subscriptions.lost(i)
		}
	}
	w.view = w.line.newView(&w.last.Tally, time.Now())
	w.view.notified = w.view.notified && q.Listens
	if holder := holderOf(&w.last.Tally); holder != w.holder || w.holderSince.IsZero() {
		w.holder, w.holderSince = holder, w.view.at
	}
	w.view.poll = w.pollDelay(w.view.at)
	return nil
}

// pollDelay returns how long the first client in a wait queue pauses between two polls, at the given time.
func (w *waiter) pollDelay(now time.Time) time.Duration {
	var held time.Duration
	if !w.holderSince.IsZero() {
		held = now.Sub(w.holderSince)
	}
	return min(max(held/pollShare, minPoll), maxPoll)
}

// release deletes any keys that the current attempt has set, and leaves the wait queues of the nodes. If handOver is
// true, the nodes hand the lock to the next client.
func (w *waiter) release(ctx context.Context, handOver bool) {
	if c := w.claim; c != nil {
		w.end()
		w.line.nodes.Abort(ctx, c, w.lock.Request(pool.Release), &w.last.Tally, round.RemainingDeadline(w.Timeout, w.last.Elapsed), handOver)
	}
}

// end stops the notifications for the current attempt, and clears w.claim.
func (w *waiter) end() {
	if w.registered {
		w.line.subscriptions.remove(w.claim.Value)
	}
	w.claim, w.registered = nil, false
}

// waitForEvent waits until the goroutine must ask the nodes again. It returns false if ctx has ended, or the Locker was
// closed.
func (w *waiter) waitForEvent(ctx context.Context) bool {
	var handed quorum.Set
	timer := time.NewTimer(0)
	defer timer.Stop()
	// If ctx has ended, the goroutine gives up. Only the end of a retry delay counts toward the limit w.Tries. If a
	// request is due for another reason at the same moment, the try is still counted.
	for ctx.Err() == nil {
		at, counts := w.view.next(w.Expiry, w.CustomDelays), false
		if w.Shares {
			at = afterFree(at)
		}
		if !w.nextTry.After(at) {
			at, counts = w.nextTry, true
		}
		if !time.Now().Before(at) {
			if counts {
				w.countTry()
			}
			if !counts || w.try >= w.Tries || !w.skipsTry() {
				w.setOvertook(w.view.place > 1 && w.view.soon.IsZero())
				return true
			}
			continue
		}
		timer.Reset(time.Until(at))
		select {
		case nodes := <-w.handed:
			handed |= nodes
			if w.line.nodes.Rule.Judge(quorum.Votes{Yes: handed}) == quorum.Won {
				w.setOvertook(false)
				return true
			}
			w.view.askWithin(max(2*w.last.Elapsed, minPoll)) // the notifications of the other nodes will arrive soon
		case <-w.place.try:
			if !w.view.notified && w.last.Taken() {
				w.view.askWithin(0)
			}
		case <-w.again:
			w.view.askWithin(minPoll) // wait briefly, in case subscriptions to other nodes also begin or end
		case <-timer.C:
		case <-ctx.Done():
		case <-w.line.closed:
			return false
		}
	}
	return false
}

// setOvertook sets [round.Claim.Overtook] for the next request.
func (w *waiter) setOvertook(overtook bool) {
	if w.claim != nil {
		w.claim.Overtook = overtook
	}
}

// askAgain implements [notifiable].
func (w *waiter) askAgain() { signal(w.again) }

// notify implements [notifiable].
func (w *waiter) notify(nodes quorum.Set, _ int) {
	select {
	case w.handed <- nodes:
	default:
	}
}
