package line

import (
	"context"
	"slices"
	"time"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A PermitLock represents the permits that a goroutine waits for. Only that goroutine calls its methods.
type PermitLock interface {
	Lock

	// Select makes the methods of Lock apply to the permit with the given number.
	Select(permit int)

	// Refused returns the error for a request to the wait queues that has not led to a permit.
	Refused(ctx context.Context, o *Outcome) error
}

// A permitWaiter is a goroutine that waits for any of several permits. It joins the permits' wait queues on the nodes,
// and tries to acquire each permit that a node offers to it. Among the goroutines of a Locker, only the first one keeps
// asking the nodes, in case a permit has expired or a notification was lost. If too few nodes keep such a queue, that
// goroutine tries one permit after the other.
type permitWaiter struct {
	Settings
	*Ticket
	lock  PermitLock
	place *place // nil until the goroutine has to wait
	until time.Time

	offers chan offer
	again  chan struct{} // signals that a subscription has begun or ended
	waited bool
	leads  time.Time // since when the goroutine is the first of its Locker

	pending []offer // received, but not tried yet

	asked    Outcome   // the answers to the latest request to the wait queues
	view     view      // its place, and whether the nodes notify the client
	free     int       // the fewest free permits that a node has reported there
	head     string    // the value of the first client in the queue
	scanned  time.Time // when the latest scan was sent, or when the goroutine became the first of its Locker
	scanNow  bool      // the next request is a scan, and is due at once
	tried    []int     // the permits that it has tried since that request
	failures int       // how many requests in a row have led to a failed try
	failure  error     // why the goroutine has no permit yet
}

// An offer is the hint of some nodes that a permit is free.
type offer struct {
	nodes  quorum.Set
	permit int
}

// WaitForPermit blocks until one of the permits of t is acquired, the time s.MaxWait is over, ctx has ended, or the
// Locker is closed. It returns nil if the selected permit was acquired.
func (l *Line) WaitForPermit(ctx context.Context, lock PermitLock, s Settings, t *Ticket) error {
	t.line, t.since = l, time.Now()
	w := &permitWaiter{
		Settings: s, Ticket: t, lock: lock, until: t.since.Add(s.MaxWait),
		offers: make(chan offer, 4*len(l.nodes.All)), again: make(chan struct{}, 1),
	}
	acquired := -1
	defer func() { w.finish(ctx, acquired) }()
	if s.MaxWait > 0 && l.contended(w.queueName()) {
		w.listen(ctx)
	}
	for rounds := 1; ; {
		last, earlier := !time.Now().Before(w.until), w.failure
		w.ask(ctx, last)
		for fresh, asks := true, false; !asks; fresh = false {
			var done bool
			if acquired, done = w.tryPermits(ctx, fresh, last); done {
				if acquired < 0 && ctx.Err() != nil && earlier != nil { // more useful than the error of an interrupted request
					return lock.Failed(ctx, earlier)
				}
				return w.failure
			}
			if last {
				if !w.mayHaveMissed() || rounds > maxSplits {
					return w.failure
				}
				base := max(w.asked.Elapsed, minPoll)
				if !pause(ctx, l.closed, base+s.Random(base*time.Duration(rounds))) {
					return lock.Failed(ctx, w.failure)
				}
				rounds++
				break
			}
			if asks, done = w.waitForEvent(ctx); done {
				return lock.Failed(ctx, w.failure)
			}
		}
	}
}

// mayHaveMissed reports whether a permit may be left for this client, although it has acquired none. Several nodes can
// offer the same permits to concurrent clients in different orders.
func (w *permitWaiter) mayHaveMissed() bool {
	return !w.blind() && w.free > 0 && (len(w.tried) > 0 || w.view.place <= w.free)
}

// queueName returns the name of the goroutines' queue in the process, which differs from that of a plain lock.
func (w *permitWaiter) queueName() string { return pool.PermitKey(w.Name, w.Permits) + "\x00" }

// listen registers the goroutine for offers.
func (w *permitWaiter) listen(ctx context.Context) {
	w.listens = true
	w.line.permitWaiters.Store(w.Claim.Value, w)
	w.line.subscriptions.add(w.line.nodes.Scopes.Watch(ctx), w, w.Claim.Value)
}

// finish leaves all queues. The argument is the number of the acquired permit, or -1.
func (w *permitWaiter) finish(ctx context.Context, acquired int) {
	if w.listens {
		w.line.subscriptions.remove(w.Claim.Value)
		w.line.permitWaiters.Delete(w.Claim.Value)
	}
	if w.place != nil {
		w.line.queue.leave(w.place)
	}
	w.line.recordWait(w.queueName(), w.waited)
	if acquired >= 0 && w.line.nodes.Direct && w.view.notified && w.failures == 0 && len(w.tried) == 0 && w.asked.Elapsed < nearby {
		now := time.Now()
		w.keepsOffer.Store(&now) // the offer has removed the client from the queue
		return
	}
	if done := w.leave(ctx, acquired, -1); !w.asked.Unreachable() { // wait, so that the call needs only one connection
		w.await(ctx, done, w.asked.Elapsed)
	}
}

// ask joins the wait queues, or confirms the client's place there.
func (w *permitWaiter) ask(ctx context.Context, last bool) {
	p, first := w.request(last), w.view.at.IsZero()
	patience := w.Request.Patience
	if w.asked.Errs != nil && w.asked.Unreachable() { // the call has used up its patience
		patience = min(patience, time.Until(w.until))
	}
	w.asked, w.tried = w.join(ctx, p, patience), nil
	w.view, w.free, w.head = view{at: time.Now()}, w.Permits, ""
	w.failure = w.lock.Refused(ctx, &w.asked)
	var notifying quorum.Set
	for i, a := range w.asked.Answers {
		if a.Permits == nil {
			continue
		}
		if a.NotSubscribed {
			w.line.subscriptions.lost(i)
		} else if w.listens && w.line.nodes.All[i].Notifies() {
			notifying = notifying.With(i)
		}
		w.view.place, w.free = max(w.view.place, a.Permits.Place), min(w.free, a.Permits.Free)
		w.head = max(w.head, a.Permits.Head)
		if at := w.view.at.Add(a.Permits.Next); a.Permits.Next > 0 && (w.view.free.IsZero() || at.Before(w.view.free)) {
			w.view.free = at
		}
		for _, o := range a.Permits.Offers {
			if o.Value == w.Claim.Value {
				w.pending = append(w.pending, offer{quorum.Set(0).With(i), o.Permit})
			} else if other, ok := w.line.permitWaiters.Load(o.Value); ok {
				other.(*permitWaiter).notify(quorum.Set(0).With(i), o.Permit)
			}
		}
	}
	w.view.notified = w.line.nodes.Rule.Judge(quorum.Votes{Yes: notifying}) == quorum.Won
	if w.place != nil {
		w.line.queue.recordValues(w.place, w.head)
	}
	w.scanNow = first && w.view.place == 1 && p.Count < w.Permits // no other client has looked at the other permits
}

// blind reports whether the nodes answer, but too few of them keep a wait queue for permits.
func (w *permitWaiter) blind() bool {
	return w.asked.Verdict == quorum.Lost && !w.asked.Unreachable()
}

func (w *permitWaiter) isFirst() bool { return w.place != nil && w.place.isFirst() }

// tryPermits tries to acquire the offered permits, or all permits if there is no wait queue. If done is true, the call
// ends with the result w.failure. The first result is the number of the acquired permit, or -1.
func (w *permitWaiter) tryPermits(ctx context.Context, fresh, last bool) (acquired int, done bool) {
	if w.asked.Ended || w.asked.Permanent || w.asked.Unreachable() && !time.Now().Before(w.until) {
		return -1, true
	}
	permits := w.offered(fresh)
	if w.blind() && len(w.tried) == 0 && (last || w.enter(ctx).isFirst()) {
		first := int(w.Random(time.Duration(w.Permits)))
		for i := range w.Permits {
			permits = append(permits, (first+i)%w.Permits)
		}
	}
	for _, permit := range permits {
		w.lock.Select(permit)
		o, err := w.line.Try(ctx, w.lock, w.Random, last)
		if w.failure = err; err == nil {
			return permit, true
		}
		if o.Ended || o.Permanent || ctx.Err() != nil {
			return -1, true
		}
		if w.tried = append(w.tried, permit); o.Unreachable() {
			return -1, !time.Now().Before(w.until)
		}
	}
	return -1, false
}

// offered returns the permits that are worth a try. The permit with the most offers comes first. If fresh is true, the
// nodes have just answered.
//
// A node that has lost its data offers permits that are taken. So if the offers come from less than a quorum, the client
// asks the other nodes, and acts only if those nodes see a free permit too, or if the client is at the front of their
// queues.
func (w *permitWaiter) offered(fresh bool) (permits []int) {
	for len(w.offers) > 0 {
		w.pending = append(w.pending, <-w.offers)
	}
	var nodes quorum.Set
	votes := make(map[int]quorum.Set)
	for _, o := range w.pending {
		if votes[o.permit] == 0 && o.permit < w.Permits {
			permits = append(permits, o.permit)
		}
		nodes, votes[o.permit] = nodes|o.nodes, votes[o.permit]|o.nodes
	}
	switch agreed := w.line.nodes.Rule.Judge(quorum.Votes{Yes: nodes}) == quorum.Won; {
	case agreed, fresh && (w.free > 0 || w.view.place <= front):
	case fresh, nodes == 0:
		permits = nil
	default:
		w.view.askWithin(max(2*w.asked.Elapsed, minPoll)) // the notifications of the other nodes may arrive soon
		return nil
	}
	w.pending = nil
	slices.SortStableFunc(permits, func(a, b int) int { return votes[b].Len() - votes[a].Len() })
	return permits
}

// enter returns the goroutine's place in the queue of its process, and adds that place if needed.
func (w *permitWaiter) enter(ctx context.Context) *place {
	if w.place == nil {
		w.place, w.leads = w.line.queue.enter(ctx, w.queueName(), w.head), time.Now()
		w.scanned = w.leads
	}
	return w.place
}

// waitForEvent waits until the goroutine has an offer, or must ask the nodes. If done is true, ctx has ended, or the
// Locker was closed.
func (w *permitWaiter) waitForEvent(ctx context.Context) (asks, done bool) {
	if w.scanNow && len(w.tried) == 0 {
		return true, false
	}
	var promoted <-chan struct{}
	if p := w.enter(ctx); !p.isFirst() {
		promoted = p.first
	}
	if !w.waited {
		w.waited = true
		w.lock.ReportWait(ctx, w.failure)
	}
	if !w.listens && !w.blind() {
		w.listen(ctx)
		w.view.askWithin(0)
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for start := time.Now(); ctx.Err() == nil; {
		timer.Reset(time.Until(w.nextRequest(start)))
		select {
		case o := <-w.offers:
			w.pending = append(w.pending, o)
			return false, false
		case <-timer.C:
			return true, false
		case <-promoted: // the goroutines ahead have looked for expired permits until now
			promoted, w.leads, w.view.free = nil, time.Now(), time.Time{}
			w.scanned = w.leads
			if w.blind() {
				return true, false
			}
		case <-w.again:
			w.view.askWithin(minPoll)
		case <-ctx.Done():
		case <-w.line.closed:
			return false, true
		}
	}
	return false, true
}

// notify implements [notifiable].
func (w *permitWaiter) notify(nodes quorum.Set, permit int) {
	select {
	case w.offers <- offer{nodes, permit}:
	default:
	}
}

// askAgain implements [notifiable].
func (w *permitWaiter) askAgain() { signal(w.again) }
